### Model-translated; not yet reviewed by a native speaker.

email-layout-subject = { $title } : { $event }
email-layout-greeting = Bonjour { $name },
email-layout-greeting_without_name = Bonjour,
email-layout-sms_event = Événement : { $details }.
email-layout-time_zone = Les horaires sont indiqués à l'heure du lieu ({ $zone }).

email-gift_card_replaced-title = Nouveau code de carte cadeau
email-gift_card_replaced-text = Votre carte cadeau a un nouveau code. L'ancien ne fonctionne plus.
email-gift_card_replaced-more = Le nouveau code reprend le solde restant de la carte, qui peut différer de sa valeur d'origine.
email-gift_card_received-title = Une carte cadeau pour vous
email-gift_card_received-text = Vous avez reçu une carte cadeau.
email-gift_card_received-giver = Elle vous est offerte par { $giver }.
email-gift_card_received-message = Message : « { $text } »

email-remark-season_code = Le même code vous donne accès à toutes les dates de votre abonnement, sauf celles que vous restituez ou offrez.
email-remark-season_part = Chaque événement de la saison a ses propres codes. Les billets et l'éventuel prix ci-dessous ne concernent que cet événement.
email-remark-moved_to = L'événement est déplacé : { $to }.
email-remark-unpaid_refund = Si vous ne pouvez pas venir, annulez votre réservation ou demandez un remboursement intégral d'ici le { $time }.
email-remark-already_paid = Si vous avez déjà payé, veuillez ne pas payer à nouveau.
email-remark-rotating_only = Cet e-mail n'est pas un billet. Ouvrez votre billet dans la billetterie sur votre téléphone et présentez son code dynamique à l'entrée.
email-remark-test_mode = Cet événement est en mode test.
email-remark-group_waiting = Ces billets deviendront valables lorsque votre groupe sera complet. S'il ne l'est pas à temps, ils vous seront remboursés. La date limite et le lien d'invitation figurent sur la page de votre commande.
email-remark-group_failed = Votre groupe n'a pas été complet à temps.
email-remark-giver_refund = Si le destinataire de votre cadeau ne peut pas venir, demandez-lui de le restituer d'ici le { $time }. Le remboursement vous revient.
email-remark-recipient_refund = Si vous ne pouvez pas venir, restituez le billet d'ici le { $time }. Son acheteur sera alors intégralement remboursé.
email-remark-not_shown = Les billets que vous avez offerts ou mis en revente ne sont pas affichés.
email-remark-previous_date = La date précédente était le { $time }.
email-remark-new_seats = Vous avez de nouvelles places au même prix. Les billets déjà imprimés ou enregistrés restent valables.
email-remark-previous_venue = Lieu précédent : { $venue }.
email-remark-calendar = Ouvrez le fichier de calendrier joint pour mettre à jour votre agenda.
email-remark-refund_follows = Le détail de votre remboursement fait l'objet d'un message distinct.
email-remark-returned_one = Le billet restitué n'est plus valable.
email-remark-returned = Les { $count } billets restitués ne sont plus valables.
email-remark-removed = Ne fait plus partie de cette commande : { $tickets }.
email-remark-remaining = Il reste dans cette commande : { $tickets }.
email-remark-basket = Cet achat comprend aussi : { $event }.

email-order-title = Votre commande
email-order-text = Merci pour votre commande pour { $event }. Le total est de { $amount }.

email-transfer-title = Veuillez payer par virement
email-transfer-text = Vos billets pour { $event } sont réservés. Veuillez effectuer un virement de { $amount }, qui doit nous parvenir d'ici le { $time }.
email-transfer-more = Indiquez la référence de paiement ci-dessous. Nous enverrons vos billets à réception du virement. Cet e-mail n'est pas un billet.

email-transfer_reminder-title = Rappel de paiement
email-transfer_reminder-text = Nous attendons toujours { $amount } pour vos billets pour { $event }. Pour les garder, veillez à ce que cette somme nous parvienne d'ici le { $time }.
email-transfer_reminder-more = Si vous avez effectué le virement ces derniers jours, vous n'avez rien à faire.

email-transfer_underpaid-title = Votre paiement est incomplet
email-transfer_underpaid-text = Seule une partie de votre paiement pour { $event } nous est parvenue. Veuillez virer le solde de { $amount }, qui doit nous parvenir d'ici le { $time }.
email-transfer_underpaid-more = Utilisez la même référence de paiement. Nous enverrons vos billets à réception du montant total.

email-transfer_lapsed-title = Réservation expirée
email-transfer_lapsed-text = Votre réservation pour { $event } a expiré sans paiement complet, et les billets ont été libérés. Veuillez n'effectuer aucun virement pour celle-ci.
email-transfer_lapsed-more = Si vous avez déjà envoyé de l'argent, nous vous le rembourserons, sauf s'il est arrivé à temps et que vos billets sont encore disponibles. Vous les recevrez alors par e-mail. Vous pouvez commander à nouveau tant qu'il reste des billets.

email-debit-title = Paiement en cours
email-debit-text = Votre paiement de { $amount } pour { $event } est en cours de traitement. Vos billets sont réservés jusqu'au { $time }.
email-debit-more = Cela peut prendre plusieurs jours ouvrés. Veuillez ne pas payer à nouveau. Nous enverrons vos billets dès la confirmation du paiement. Cet e-mail n'est pas un billet.

email-debit_failed-title = Échec du paiement
email-debit_failed-text = Votre paiement de { $amount } pour { $event } a échoué. Pour garder vos billets, payez autrement d'ici le { $time }.
email-debit_failed-button = Payer autrement

email-basket_failed-title = Commande non aboutie
email-basket_failed-text = Nous n'avons pas pu finaliser votre commande pour { $event } et remboursons donc intégralement votre paiement de { $amount }.
email-basket_failed-more = Certains billets de votre panier n'étaient plus disponibles : aucun n'a donc été réservé.

email-exchange_failed-title = Échange non abouti
email-exchange_failed-text = Nous n'avons pas pu échanger vos billets pour { $event } et remboursons donc intégralement votre paiement de { $amount }.
email-exchange_failed-more = Cette tentative n'a pas modifié vos billets d'origine.

email-debit_failed_late-title = Échec du paiement
email-debit_failed_late-text = Votre paiement de { $amount } pour { $event } a échoué, et les billets ne sont plus réservés.
email-debit_failed_late-more = Vous pouvez commander à nouveau tant qu'il reste des billets.

email-debit_lapsed-title = Réservation expirée
email-debit_lapsed-text = Votre réservation pour { $event } a expiré avant la confirmation de votre paiement de { $amount }.
email-debit_lapsed-more = Si le paiement aboutit malgré tout, vous recevrez les billets s'ils peuvent encore être vendus, et sinon un remboursement intégral.

email-unpaid_new_date-title = Nouvelle date
email-unpaid_new_date-text = L'événement { $event } change de date. Vos billets restent réservés, et votre paiement de { $amount } doit nous parvenir d'ici le { $time }.

email-unpaid_update-title = Événement modifié
email-unpaid_update-text = L'événement { $event } change de date ou de lieu. Vos billets restent réservés, et votre paiement de { $amount } doit nous parvenir d'ici le { $time }.

email-unpaid_part_update-title = Événement modifié
email-unpaid_part_update-text = L'événement { $event } change de date ou de lieu. Vos billets restent réservés jusqu'à l'échéance du paiement de votre commande.

email-cancelled_unpaid-title = Événement annulé
email-cancelled_unpaid-text = Nous sommes désolés : l'événement { $event } est annulé. Veuillez ne pas payer votre réservation.
email-cancelled_unpaid-more = Si vous avez déjà payé, la somme vous sera remboursée.

email-tickets-title = Vos billets
email-tickets-text = Vos billets pour { $event } sont disponibles.

email-season-title = Votre abonnement
email-season-text = Votre abonnement pour { $event } est disponible.
email-season-more = Conservez cet e-mail pendant toute la saison.

email-season_renewal-title = Renouvelez votre abonnement
email-season_renewal-text = Vous pouvez renouveler votre abonnement pour { $name } jusqu'au { $time }.
email-season_renewal-more = D'ici là, nous gardons vos éventuelles places numérotées. Réabonnez-vous en ligne ou au guichet. Quiconque détient ce lien peut renouveler votre abonnement : ne le partagez pas.
email-season_renewal-button = Renouveler votre abonnement

email-membership_ending-title = Votre adhésion se termine bientôt
email-membership_ending-text = Votre adhésion à { $event } est valable jusqu'au { $date }.
email-membership_ending-more = Vous pouvez la renouveler en ligne ou au guichet. Utilisez cette adresse e-mail pour ne perdre aucun jour déjà payé. Elle ne se renouvelle pas automatiquement.
email-membership_ending-button = Renouveler votre adhésion

email-donation-title = Merci pour votre don
email-donation-text = Nous avons reçu votre don de { $amount } pour { $event }.
email-donation-more = Conservez ce reçu. Ce don n’a donné lieu à aucune contrepartie.
email-donation-button = Voir le reçu
email-donation-declaration = En tant que { $name }, { $address }, vous avez déclaré : « { $wording } »

email-goods-title = Votre commande est prête à être retirée
email-goods-text = Merci pour votre commande ({ $event }) : { $items }. Votre code de retrait est { $code }.
email-goods-more = Présentez le code au guichet. Ce n’est pas un billet.
email-goods-button = Voir la commande

email-exchange-title = Billets échangés
email-exchange-text = Votre échange pour { $event } est effectué. Les billets que vous avez rendus ne sont plus valables.
email-exchange-more = Leur valeur, moins les éventuels frais d'échange, a été déduite du prix des nouveaux billets ci-dessous.

email-resale_bought-title = Votre billet acheté en revente
email-resale_bought-text = Vous avez acheté un billet en revente pour { $event }. Le total est de { $amount }.
email-resale_bought-more = Il a un nouveau code, et celui du vendeur ne fonctionne plus.

email-changed-title = Vos billets ont changé
email-changed-text = Un horaire ou le nom d'une place a changé sur vos billets pour { $event }. Veuillez les vérifier. Leurs codes restent valables.

email-group_complete-title = Votre groupe est complet
email-group_complete-text = Votre groupe pour { $event } est complet, et vos billets sont désormais valables.

email-named-title = Votre billet mis à jour
email-named-text = Votre billet pour { $event } porte désormais un nom. Son code ne change pas.

email-replaced-title = Nouveau code de billet
email-replaced-text = Votre billet pour { $event } a un nouveau code. L'ancien ne fonctionne plus.
email-replaced-more = Les autres billets de votre commande gardent leur code.

email-resale_withdrawn-title = Billet retiré de la revente
email-resale_withdrawn-text = Votre billet pour { $event } n'est plus en vente. Il a un nouveau code, et les précédents ne fonctionnent pas.

email-resale_offered-title = Billet mis en revente
email-resale_offered-text = Vous avez mis en vente votre billet pour { $event } ({ $ticket }) à { $amount }. Son code ne fonctionne plus.
email-resale_offered-more = Nous vous préviendrons s'il est vendu. Si vous le retirez de la vente, vous recevrez un nouveau code.

email-resale_sold-title = Billet revendu
email-resale_sold-text = Votre billet pour { $event } a été revendu.
email-resale_sold-profit = Votre gain de { $amount } sera versé séparément, sauf annulation de la revente.

email-gift_given-title = Billet cédé
email-gift_given-text = Le billet pour { $event } ({ $ticket }) a été cédé à un nouveau titulaire. Votre code pour ce billet ne fonctionne plus.
email-gift_given-more = Vos autres billets gardent leur code.

email-gift_offered-title = { $giver } vous offre un billet
email-gift_offered-text = { $giver } souhaite vous offrir un billet pour { $event } ({ $ticket }).
email-gift_offered-more = Il est gratuit et sera à vous dès que vous l'accepterez. Si vous ne connaissez pas l'expéditeur, vous pouvez ignorer cet e-mail.
email-gift_offered-button = Accepter ou refuser
email-gift_offered-unknown_giver = Une personne

email-gift_came_back-title = Votre cadeau vous revient
email-gift_came_back-text = Le destinataire de votre billet pour { $event } ({ $ticket }) l'a refusé ou rendu.
email-gift_came_back-more = Le billet est à vous, et votre commande affiche son code actuel.
email-gift_came_back-button = Voir votre commande

email-gift_received-title = Un billet pour vous
email-gift_received-text = On vous a offert un billet pour { $event }.
email-gift_received-more = Le code ci-dessous remplace tout code précédent de ce billet.

email-refund-title = Votre remboursement
email-refund-text = Un remboursement de { $amount } pour { $event } a été accordé.
email-refund-provider = Votre remboursement de { $amount } pour { $event } est en cours.
email-refund-bank_transfer = Nous verserons votre remboursement de { $amount } pour { $event } par virement. Cela peut prendre plusieurs jours ouvrés.
email-refund-after_dispute = Votre remboursement de { $amount } pour { $event } est en attente, car le paiement est contesté. Une fois le litige clos, la somme vous sera versée par votre banque ou par nos soins.
email-refund-seller = Votre remboursement de { $amount } pour { $event } est assuré par le guichet ou le point de vente où vous avez payé. Contactez-le s'il ne vous est pas parvenu.
email-refund-voucher = Votre remboursement de { $amount } pour { $event } a été crédité sur votre bon d'achat.
email-refund-gift_card = Votre remboursement de { $amount } pour { $event } a été crédité sur votre carte cadeau.
email-refund-voucher_payout = Votre remboursement de { $amount } pour { $event } a été crédité sur votre bon d'achat. L'événement étant annulé, contactez notre service client avec le code du bon pour vous en faire verser le solde.
email-refund-goodwill = Ce remboursement n'annule aucun billet.
email-refund-exchange = Il s'agit de la différence issue de votre échange.

email-voided_one-title = Billet annulé
email-voided_one-text = Un billet de votre commande pour { $event } a été annulé sans remboursement.

email-voided-title = Billets annulés
email-voided-text = { $count } billets de votre commande pour { $event } ont été annulés sans remboursement.

email-chargeback-title = Commande annulée
email-chargeback-text = Votre commande pour { $event } a été annulée à la suite d'une rétrofacturation.
email-chargeback-more = Votre banque ou votre prestataire de paiement a révoqué le paiement : les billets ne sont donc plus valables.

email-reminder-title = Bientôt en vente
email-reminder-text = La vente des billets pour { $event } ouvre le { $time }.
email-reminder-more = Vous nous avez demandé ce rappel.

email-your_turn-title = C'est votre tour
email-your_turn-text = C'est votre tour d'acheter des billets pour { $event }. Heure limite : { $time }.
email-your_turn-more = Aucun billet ne vous est réservé tant que vous n'avez pas fait votre choix.

email-waiting_list-title = Des billets sont de nouveau disponibles
email-waiting_list-text = Des billets pour { $event } sont de nouveau disponibles. Fin de votre tour : { $time }.
email-waiting_list-more = Vous étiez sur la liste d'attente. Aucun billet ne vous est réservé : ils peuvent donc s'épuiser à nouveau.

email-waiting_list_joined-title = Vous êtes sur la liste d'attente
email-waiting_list_joined-text = Vous êtes sur la liste d'attente pour { $event }.
email-waiting_list_joined-more = Quand ce sera votre tour, nous vous réserverons des billets et vous écrirons. Vous pouvez modifier le nombre de billets ou quitter la liste.
email-waiting_list_joined-button = Voir votre position

email-waiting_list_reserved-title = Des billets vous sont réservés
email-waiting_list_reserved-text = Des billets pour { $event } vous sont réservés jusqu'au { $time }.
email-waiting_list_reserved-more = Si vous ne les achetez pas d'ici là, ils seront proposés à d'autres et vous quitterez la liste d'attente. Quiconque détient ce lien peut les acheter ou les refuser.
email-waiting_list_reserved-button = Acheter ou refuser

email-resale_reserved-title = Un billet en revente vous est réservé
email-resale_reserved-text = Un billet pour { $event } est proposé à la revente. Il vous est réservé jusqu'au { $time }.
email-resale_reserved-more = Si vous ne l'achetez pas, il sera proposé à d'autres et vous garderez votre place dans la file.
email-resale_reserved-button = Voir l'offre

email-new_date-title = Nouvelle date
email-new_date-text = Nouvelle date pour { $event } : { $to }. Vos billets restent valables.

email-new_venue-title = Nouveau lieu
email-new_venue-text = Nouveau lieu pour { $event } : { $to }. Vos billets restent valables.

email-new_date_and_venue-title = Nouvelle date et nouveau lieu
email-new_date_and_venue-text = Nouvelle date et nouveau lieu pour { $event } : { $to }. Vos billets restent valables.

email-date_removed-title = Événement reporté
email-date_removed-text = L'événement { $event } est reporté à une date qui reste à fixer. Vos billets restent valables.

email-update-title = Événement modifié
email-update-text = Les informations concernant { $event } ont été mises à jour. Vos billets restent valables.
email-update-refund = Si vous ne pouvez pas venir, demandez un remboursement d'ici le { $time }.

email-section_cancelled-title = Billets annulés
email-section_cancelled-text = Nous sommes désolés : l'organisateur a annulé une partie de l'événement { $event }. Ces billets ne sont plus valables : { $tickets }.

email-section_cancelled_gift-title = Billet annulé
email-section_cancelled_gift-text = Nous sommes désolés : l'organisateur a annulé une partie de l'événement { $event }. Un billet qui vous a été offert n'est plus valable.
email-section_cancelled_gift-more = Tout remboursement revient à la personne qui l'a acheté.

email-section_cancelled_pass-title = Modification de votre pass
email-section_cancelled_pass-text = Nous sommes désolés : l'organisateur a annulé une partie de l'événement { $event } comprise dans votre pass : { $name }.
email-section_cancelled_pass-more = Votre pass reste valable pour le reste, avec le même code. Pour toute question, veuillez contacter l'organisateur.

email-section_cancelled_unpaid-title = Réservation annulée
email-section_cancelled_unpaid-text = Nous sommes désolés : l'organisateur a annulé une partie de l'événement { $event } que vous aviez réservée. Toute votre réservation a pris fin. Veuillez ne pas la payer.
email-section_cancelled_unpaid-more = Si vous avez déjà payé, la somme vous sera remboursée.

email-cancelled-title = Événement annulé
email-cancelled-text = Nous sommes désolés : l'événement { $event } est annulé.
email-cancelled-more = Les billets pour cet événement ne sont plus valables.

email-sign_in-title = Votre lien de connexion
email-sign_in-text = Ouvrez le lien ci-dessous pour vous connecter à la billetterie.
email-sign_in-with_code = Pour vous connecter à la billetterie, ouvrez le lien ci-dessous ou saisissez ce code : { $code }
email-sign_in-expiry = Cet accès est valable { $count } minutes. Ne partagez pas cet e-mail. Si vous ne l'avez pas demandé, vous pouvez l'ignorer.
