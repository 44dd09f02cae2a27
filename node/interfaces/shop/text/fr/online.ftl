shop-online-place = En ligne
shop-online-mixed = { $venue } et en ligne
shop-online-join = Participer en ligne
shop-online-later = Le lien n’est pas encore disponible
shop-online-later_hint = Votre billet est valable. Rouvrez cette page peu avant le début.
shop-online-gone = Ce lien ne fonctionne plus
shop-online-gone_hint = Son billet a été remboursé, cédé, remplacé ou suspendu, ou l’événement n’a plus lieu en ligne. Ouvrez votre commande pour voir son état actuel.
