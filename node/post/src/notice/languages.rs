//! The sentences of notices, with one function per language.

use super::{About, Notice, RefundMethod, TicketOutcome};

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
        About::Reversal {
            refunds, tickets, ..
        } => english_reversal(event, refunds, tickets.clone()),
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

fn english_reversal(
    event: &str,
    refunds: &[(RefundMethod, String)],
    tickets: TicketOutcome,
) -> (&'static str, String) {
    let refunds = refunds.iter().map(|(method, amount)| {
        let whereabouts = match method {
            RefundMethod::Provider => "is on its way",
            RefundMethod::AfterDispute => {
                "is on hold because the payment is disputed. When the dispute ends, you will get the money \
                 either from your bank or from us"
            }
            RefundMethod::Seller => {
                "is handled by the box office or shop where you paid. Please contact them if you have not received it"
            }
            RefundMethod::Voucher => "has been credited to your voucher",
            RefundMethod::VoucherPayout => {
                "has been credited to your voucher. As the event is cancelled, please contact our customer service with \
                 your voucher code to have the balance paid out"
            }
        };
        format!("Your refund of {amount} for {event} {whereabouts}.")
    });
    let refunds = refunds.collect::<Vec<_>>().join(" ");
    match tickets {
        TicketOutcome::Returned => ("Your refund", refunds),
        TicketOutcome::Resold { profit } => {
            let mut news = format!("Your ticket for {event} has been resold. {refunds}")
                .trim_end()
                .to_owned();
            if let Some(profit) = profit {
                news += &format!(
                    " Your profit of {profit} will be paid separately, unless the resale is reversed."
                );
            }
            ("Ticket resold", news)
        }
        TicketOutcome::Unchanged => (
            "Your refund",
            format!("{refunds} This refund does not cancel any tickets."),
        ),
        TicketOutcome::Voided(1) => (
            "Ticket cancelled",
            format!("One ticket in your order for {event} has been cancelled without a refund."),
        ),
        TicketOutcome::Voided(count) => (
            "Tickets cancelled",
            format!(
                "{count} tickets in your order for {event} have been cancelled without a refund."
            ),
        ),
        TicketOutcome::ChargedBack => {
            let news =
                format!("Your order for {event} has been cancelled after a chargeback. {refunds}");
            ("Order cancelled", news.trim_end().into())
        }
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
        About::Reversal {
            refunds, tickets, ..
        } => chinese_reversal(event, refunds, tickets.clone()),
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

fn chinese_reversal(
    event: &str,
    refunds: &[(RefundMethod, String)],
    tickets: TicketOutcome,
) -> (&'static str, String) {
    let refunds = refunds.iter().map(|(method, amount)| {
        let whereabouts = match method {
            RefundMethod::Provider => "正在原路退回",
            RefundMethod::AfterDispute => "因付款存在争议而暂缓，争议结束后将由您的银行或我们退回",
            RefundMethod::Seller => "由您付款的售票处或商家办理，如尚未收到，请与其联系",
            RefundMethod::Voucher => "已退回您的代金券",
            RefundMethod::VoucherPayout => {
                "已退回您的代金券。因活动已取消，请凭券码联系平台客服领取余额"
            }
        };
        format!("您的“{event}”订单退款 {amount} {whereabouts}。")
    });
    let refunds: String = refunds.collect();
    match tickets {
        TicketOutcome::Returned => ("退款通知", refunds),
        TicketOutcome::Resold { profit } => {
            let mut news = format!("您的“{event}”门票已转售。{refunds}");
            if let Some(profit) = profit {
                news += &format!("如转售未被撤销，收益 {profit} 将另行支付。");
            }
            ("转售成功", news)
        }
        TicketOutcome::Unchanged => ("退款通知", format!("{refunds}本次退款不会取消任何门票。")),
        TicketOutcome::Voided(count) => (
            "门票作废",
            format!("您的“{event}”订单中有 {count} 张门票已作废，不予退款。"),
        ),
        TicketOutcome::ChargedBack => (
            "订单取消",
            format!("因付款被拒付，您的“{event}”订单已取消。{refunds}"),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_provider_refund_is_on_its_way() {
        use RefundMethod::{AfterDispute, Provider, Seller, Voucher, VoucherPayout};
        for method in [Provider, AfterDispute, Seller, Voucher, VoucherPayout] {
            let refunds = [(method, "5.00 EUR".to_owned())];
            let (_, english) = english_reversal("Aida", &refunds, TicketOutcome::Returned);
            let (_, chinese) = chinese_reversal("Aida", &refunds, TicketOutcome::Returned);
            assert!(english.contains("5.00 EUR") && chinese.contains("5.00 EUR"));
            assert_eq!(
                [english.contains("on its way"), chinese.contains("正在")],
                [method == Provider; 2]
            );
        }
    }

    #[test]
    fn chargeback_promises_no_refund() {
        let (_, english) = english_reversal("Aida", &[], TicketOutcome::ChargedBack);
        let (_, chinese) = chinese_reversal("Aida", &[], TicketOutcome::ChargedBack);
        assert!(!english.contains("refund") && !chinese.contains("退款"));
    }
}
