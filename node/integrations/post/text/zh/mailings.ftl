email-mailing-button = 查看门票
email-mailing-reason = 您收到这封邮件，是因为您已同意接收我们的消息。
email-mailing-unsubscribe = 退订
email-event_reminder-title = 活动提醒
email-event_reminder-text = { $event } 即将开始。到场时请备好门票。
email-event_reminder-button = 查看门票
