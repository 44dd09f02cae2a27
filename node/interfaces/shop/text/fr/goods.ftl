### Model-translated; not yet reviewed by a native speaker.

shop-goods-about = À propos de ces articles
shop-goods-add = Ajouter un article
shop-goods-bring_back = Si vous avez retiré des articles, rapportez-les à vos frais dans les 14 jours suivant la rétractation. Le remboursement a lieu à leur retour.
shop-goods-choose = Choisir des articles
shop-goods-collected = Retiré le { $time }
shop-goods-collection = Retrait
shop-goods-count =
    { $n ->
        [one] { $n } article
       *[other] { $n } articles
    }
shop-goods-show_code = Présentez ce code de retrait au guichet :
shop-goods-terms = Les articles se retirent au guichet et ne sont pas expédiés. Ils ne donnent pas accès aux événements et restent à vous si un événement est annulé.
shop-goods-waiting = Prêt à être retiré
shop-goods-withdrawal = Vous avez le droit de vous rétracter de ce contrat jusqu’à { $days } jours après le retrait des articles, sans donner de motif.
shop-goods-yours = Vos articles
