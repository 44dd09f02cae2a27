### Model-translated; not yet reviewed by a native speaker.

shop-questions-title = Questions de l’organisateur
shop-questions-yours = Vos réponses
shop-questions-ticket = Billet { $number }
shop-questions-optional = (facultatif)
shop-questions-choose = Choisir…
shop-questions-yes = Oui
shop-questions-no = Non
shop-questions-missing = Veuillez répondre à cette question.
shop-questions-check = Veuillez vérifier vos réponses ci-dessous.
shop-questions-shortened = Certaines réponses n’ont peut-être pas été conservées. Veuillez les vérifier avant de payer.
shop-questions-bad_date = Saisissez une date au format 1990-12-31.
