### Model-translated; not yet reviewed by a native speaker.

shop-amount-hint = Vous choisissez le prix, du tarif indiqué jusqu’à { $most }.
shop-amount-label = Votre montant ({ $currency })
shop-donation-about = À quoi sert votre don
shop-donation-address = Adresse du domicile avec code postal
shop-donation-address_missing = Saisissez votre adresse ou décochez la déclaration.
shop-donation-closed = Les dons ne sont pas acceptés pour le moment.
shop-donation-declaration = Votre déclaration fiscale
shop-donation-declaration_optional = Déclaration fiscale (facultatif)
shop-donation-give = Faire un don
shop-donation-item = Don
shop-donation-name = Prénom et nom du donateur
shop-donation-offer = Souhaitez-vous ajouter un don ? Il est sans frais de réservation.
shop-donation-other = Montant libre ({ $currency })
shop-donation-range = Saisissez un montant compris entre { $least } et { $most }.
shop-donation-received = Nous avons reçu votre don de { $amount }. Il n’a donné lieu à aucune contrepartie.
shop-donation-terms = Un don ne donne droit à aucun billet. Il n’est pas remboursé si un événement est annulé.
shop-donation-thanks = Merci pour votre don
shop-donation-wording_changed = Le texte a changé. Lisez-le et cochez de nouveau la case si vous l’acceptez.
