email-online-place = En ligne
email-online-join = Participer en ligne
email-online-personal = Le lien de participation est personnel et fonctionne tant que votre billet est valable. Les éventuelles instructions figurent sur la page de votre billet.
email-online-at_seller = Pour participer en ligne, ouvrez votre billet là où vous l’avez acheté.
