### Model-translated; not yet reviewed by a native speaker.

shop-consent-wording = Je souhaite recevoir par e-mail les actualités et les offres proposées par { $organiser }. Je peux me désinscrire à tout moment.
shop-consent-hint = Facultatif. À confirmer à la fin de l’e-mail contenant vos billets.
shop-consent-confirm-title = Confirmez votre inscription
shop-consent-confirm-text = { $organiser } ne vous enverra ses actualités et ses offres qu’après votre confirmation. Votre nom et votre adresse e-mail seront alors conservés pendant toute la durée de l’inscription.
shop-consent-confirm-button = Confirmer l’inscription
shop-consent-active-title = Votre inscription est confirmée
shop-consent-active-text = { $organiser } vous enverra ses actualités et ses offres. Chaque e-mail contient un lien de désinscription.
shop-consent-withdraw-title = Se désinscrire
shop-consent-withdraw-text = Souhaitez-vous ne plus recevoir les actualités et les offres proposées par { $organiser } ?
shop-consent-ended-title = Votre désinscription est enregistrée
shop-consent-ended-text = { $organiser } ne vous envoie plus ses actualités ni ses offres. Vous recevrez toujours les e-mails concernant vos commandes. Pour vous réinscrire, cochez la case lors de votre prochaine commande.
shop-consent-list-title = Lettres d’information
shop-consent-list-none = Vous ne recevez la lettre d’information d’aucun organisateur.
