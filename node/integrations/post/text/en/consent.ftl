email-opt_in-title = Confirm your subscription
email-opt_in-text = At checkout, you ticked: “{ $wording }” This takes effect only if you confirm it. Your tickets are valid either way.
email-opt_in-button = Confirm subscription
