//! The sentences of notices, with one function per language.

use super::{About, Notice};

pub struct Phrases {
    pub subject: String,
    pub greeting: String,
    pub news: String,
    pub order: String,
}

pub fn phrases(notice: &Notice) -> Phrases {
    match notice
        .language
        .to_ascii_lowercase()
        .split(['-', '_'])
        .next()
    {
        Some("zh") => chinese(notice),
        _ => english(notice),
    }
}

fn english(notice: &Notice) -> Phrases {
    let event = &notice.event;
    let (title, news) = match &notice.about {
        About::Order { total, .. } => (
            "Your order",
            format!("Thank you for your order for {event}. The total is {total}."),
        ),
        About::Tickets { .. } => (
            "Your tickets",
            format!("Your tickets for {event} are ready."),
        ),
        About::OpeningSoon { at } => (
            "On sale soon",
            format!("Tickets for {event} go on sale soon: {at}."),
        ),
        About::Refund { amount } => (
            "Your refund",
            format!("Your refund of {amount} for {event} is on its way."),
        ),
        About::Moved { to, answer_until } => {
            let mut news = format!("{event} has moved to {to}. Your tickets remain valid.");
            if !answer_until.is_empty() {
                news += &format!(" If you cannot come, ask for a refund by {answer_until}.");
            }
            ("Event moved", news)
        }
        About::Cancelled => (
            "Event cancelled",
            format!("We are sorry: {event} has been cancelled."),
        ),
    };
    Phrases {
        subject: format!("{title}: {event}"),
        greeting: match notice.name.trim() {
            "" => "Hello,".into(),
            name => format!("Hello {name},"),
        },
        news,
        order: format!("Order: {}", notice.order),
    }
}

fn chinese(notice: &Notice) -> Phrases {
    let event = &notice.event;
    let (title, news) = match &notice.about {
        About::Order { total, .. } => (
            "订单通知",
            format!("感谢您订购“{event}”的门票，合计 {total}。"),
        ),
        About::Tickets { .. } => ("出票通知", format!("您的“{event}”门票已出票。")),
        About::OpeningSoon { at } => ("即将开售", format!("“{event}”将于 {at} 开售。")),
        About::Refund { amount } => (
            "退款通知",
            format!("您的“{event}”订单正在退款，金额 {amount}。"),
        ),
        About::Moved { to, answer_until } => {
            let mut news = format!("“{event}”已改至 {to}，您的门票仍然有效。");
            if !answer_until.is_empty() {
                news += &format!("如无法到场，请在 {answer_until} 前申请退款。");
            }
            ("活动变更", news)
        }
        About::Cancelled => ("活动取消", format!("很抱歉，“{event}”已取消。")),
    };
    Phrases {
        subject: format!("{title}：{event}"),
        greeting: match notice.name.trim() {
            "" => "您好！".into(),
            name => format!("{name}，您好！"),
        },
        news,
        order: format!("订单号：{}", notice.order),
    }
}
