console-page-safety = 不安全的设置
console-safety-fix = 修复
console-safety-fix_all = 全部修复（{ $count } 项）
console-safety-none = 没有不安全的设置
console-safety-none-hint = 新建的活动和密钥默认使用安全的设置。
console-safety-server = 本系统
console-safety-subject = 适用对象
console-safety-subtitle = 这些设置可能造成资金损失或信息泄露。它们来自较早的版本，或由某人特意选择。
