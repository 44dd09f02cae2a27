email-problem_font_missing-title = A font for PDFs is missing
email-problem_font_missing-cause = Tickets, invoices or badges from { $nodes } lacked some text, because no font has its characters: { $subjects }. The tickets are still valid.
email-problem_font_missing-remedy = On every node, install `fonts-noto-cjk` for Han, Hiragana, Katakana and Hangul, or `fonts-noto-core` for other scripts, or copy a suitable font to `/usr/local/share/fonts`. No restart is needed.
