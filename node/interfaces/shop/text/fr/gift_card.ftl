### Model-translated; not yet reviewed by a native speaker.

shop-gift_card-name = Carte cadeau
shop-gift_card-title = Solde de la carte cadeau
shop-gift_card-buy = Acheter une carte cadeau
shop-gift_card-choose = Choisissez vos cartes cadeaux
shop-gift_card-terms = Une carte cadeau n’expire pas, et toute personne qui en a le code peut l’utiliser. Pour restituer une carte non utilisée, contactez l’organisateur.
shop-gift_card-unused = Ne couvre rien pour ces billets
shop-gift_card-refunded = Remboursé sur carte cadeau
shop-gift_card-paid = Payé par carte cadeau
shop-gift_card-any_code = Code promo ou carte cadeau
shop-gift_card-have_code = Vous avez un code promo ou une carte cadeau ?
shop-gift_card-too_many = Une commande accepte jusqu’à { $max } cartes cadeaux. Retirez-en une pour en ajouter une autre.
shop-gift_card-voucher_alone = Un bon d’achat ne se cumule pas avec un autre bon ni avec une carte cadeau. Retirez d’abord l’autre code.
shop-gift_card-accepted = Votre carte cadeau ou bon d’achat est valable. Son solde sera déduit lors du paiement.
shop-gift_card-or_voucher = Carte cadeau ou bon d’achat
shop-gift_card-pay = Payer avec la carte cadeau
shop-gift_card-new_code = Avec une nouvelle adresse e-mail, ces cartes cadeaux reçoivent de nouveaux codes et conservent leur solde. Les codes imprimés ou transmis cessent de fonctionner.
shop-gift_card-yours = Vos cartes cadeaux
shop-gift_card-value = Carte cadeau de { $amount }
shop-gift_card-code = Code de la carte cadeau
shop-gift_card-check = Consulter le solde
shop-gift_card-balance = Solde : { $amount }
shop-gift_card-applied = Carte cadeau avec un solde de { $amount }
shop-gift_card-reserved = Sur ce solde, la somme de { $amount } est réservée pour une commande non payée. Elle redeviendra disponible si cette commande n’est pas réglée.
shop-gift_card-use = Une carte cadeau est valable pour tous les événements de cet organisateur, en une ou plusieurs fois. Saisissez son code lors du paiement ou présentez-la au guichet.
shop-gift_card-test = Carte test : valable uniquement pour les événements test
shop-gift_card-unknown = Aucune carte cadeau de cet organisateur ne correspond à ce code. Vérifiez-le et réessayez.
shop-gift_card-blocked = Cette carte cadeau est bloquée. Veuillez contacter l’organisateur.
shop-gift_card-empty = Cette carte cadeau est épuisée.
shop-gift_card-in_use = Le solde de cette carte cadeau est réservé pour une autre commande. Payez cette commande ou annulez-la.
shop-gift_card-not_here = Une carte cadeau ne permet ni de payer dans une autre devise, ni d’acheter d’autres cartes cadeaux.

shop-refusal-GIFT_CARD_SPENT = Cette carte cadeau a été utilisée et ne peut donc pas être remboursée.
shop-refusal-NOT_FOR_GIFT_CARDS = Cette opération n’est pas possible avec une carte cadeau. Veuillez contacter l’organisateur.
