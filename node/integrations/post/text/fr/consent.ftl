### Model-translated; not yet reviewed by a native speaker.

email-opt_in-title = Confirmez votre inscription
email-opt_in-text = Lors de votre commande, vous avez coché : « { $wording } » Ce choix ne prend effet qu’après votre confirmation. Vos billets restent valables dans tous les cas.
email-opt_in-button = Confirmer l’inscription
