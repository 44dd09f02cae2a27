email-opt_in-title = 确认订阅
email-opt_in-text = 您在结账时勾选了：“{ $wording }”此订阅须经您确认后才会生效。无论是否确认，门票均有效。
email-opt_in-button = 确认订阅
