email-problem_font_missing-title = 缺少 PDF 所需的字体
email-problem_font_missing-cause = { $nodes } 生成的门票、发票或胸卡缺少部分文字，因为没有字体包含以下文字的字符：{ $subjects }。门票仍然有效。
email-problem_font_missing-remedy = 请在每个节点上安装字体：汉字（Han）、假名（Hiragana、Katakana）和韩文（Hangul）安装 `fonts-noto-cjk`，其他文字安装 `fonts-noto-core`；也可将合适的字体复制到 `/usr/local/share/fonts`。无需重启。
