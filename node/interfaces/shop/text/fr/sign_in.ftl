### Model-translated; not yet reviewed by a native speaker.

shop-sign_in-title = Se connecter
shop-sign_in-lead = Confirmez votre adresse e-mail pour continuer.
shop-sign_in-for_order = Pour protéger vos billets, connectez-vous avec l’adresse e-mail de cette commande.
shop-sign_in-email = Adresse e-mail
shop-sign_in-send = Recevoir un lien
shop-sign_in-no_password = Aucun mot de passe n’est nécessaire. Nous vous envoyons un lien et un code, et un cookie maintient votre session ouverte.
shop-sign_in-bad_email = Saisissez une adresse e-mail, par exemple nom@example.org.
shop-sign_in-check_email = Consultez vos e-mails
shop-sign_in-sent = Nous avons envoyé un e-mail à { $email }. Ouvrez son lien ou saisissez son code dans les { $minutes } minutes.
shop-sign_in-limited = Cette adresse vient de recevoir plusieurs e-mails : nous n’en avons pas envoyé d’autre. Utilisez le plus récent ou réessayez dans quelques minutes.
shop-sign_in-code = Code reçu par e-mail
shop-sign_in-bad_code = Ce code est erroné ou a expiré. Vérifiez ses dix caractères ou demandez un nouvel e-mail.
shop-sign_in-remember = Garder ma session ouverte 30 jours
shop-sign_in-missing = Pas d’e-mail ? Vérifiez vos courriers indésirables.
shop-sign_in-other_address = Utiliser une autre adresse
shop-sign_in-resend = Renvoyer un e-mail
shop-sign_in-confirm = Continuer avec { $email } ?
shop-sign_in-expired = Ce lien a expiré. Demandez-en un nouveau ci-dessous.
shop-sign_in-used = Cet e-mail a déjà servi à se connecter. Demandez-en un nouveau ci-dessous.
shop-sign_in-current = Session ouverte avec { $email }
shop-sign_in-sign_out = Se déconnecter
shop-sign_in-at_limit = Pour continuer, connectez-vous avec l’adresse e-mail utilisée pour ces billets. Votre panier est conservé.
shop-sign_in-working = Votre navigateur effectue une courte vérification. Elle prend quelques secondes, puis nous envoyons votre e-mail.
shop-sign_in-no_script = De nombreux e-mails de connexion viennent d’être demandés. Activez JavaScript pour continuer maintenant, ou réessayez plus tard.
shop-sign_in-unpaid-title = Remplacer votre réservation non payée ?
shop-sign_in-unpaid-replace = L’annuler et passer cette commande

shop-refusal-ADDRESS_UNVERIFIED = Cela dépasserait une limite par personne. Vérifiez vos autres commandes dans « Mes billets », ou contactez l’organisateur.
shop-refusal-UNPAID_ORDERS = Une réservation non payée à votre adresse e-mail compte dans la limite par personne. Si elle n’est pas la vôtre ou si vous n’en voulez plus, vous pouvez la remplacer. Toute somme reçue par la suite pour celle-ci sera remboursée.
shop-refusal-DISCOUNT_USED = Vous avez déjà utilisé une réduction limitée par personne : nous l’avons donc retirée. Veuillez vérifier le nouveau total.
shop-refusal-LIMIT_PER_BUYER_first = Le nombre de billets est limité à { $limit } par personne.
shop-refusal-TRANSFER_LIMIT = Aucun autre billet ne peut être réservé par virement pour le moment. Choisissez un autre moyen de paiement ou réessayez plus tard.
shop-refusal-TRANSFER_LIMIT_buyer = Le nombre de billets en attente de virement est limité à { $max } par personne. Choisissez un autre moyen de paiement ou moins de billets.
shop-refusal-NO_EMAIL_SERVER = Cette billetterie ne peut pas envoyer d’e-mails pour le moment : la connexion est donc impossible. Contactez l’organisateur. Si vous avez une commande, son lien fonctionne toujours.
shop-refusal-TOO_MANY_EMAILS = Cette adresse a reçu trop d’e-mails. Utilisez le plus récent ou réessayez dans quelques minutes.
