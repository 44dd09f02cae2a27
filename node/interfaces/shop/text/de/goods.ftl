### Model-translated; not yet reviewed by a native speaker.

shop-goods-about = Über diese Artikel
shop-goods-add = Artikel hinzufügen
shop-goods-bring_back = Bringen Sie abgeholte Waren innerhalb von 14 Tagen nach dem Widerruf auf eigene Kosten zurück. Die Erstattung folgt, sobald sie zurück sind.
shop-goods-choose = Artikel auswählen
shop-goods-collected = Abgeholt am { $time }
shop-goods-collection = Abholung
shop-goods-count =
    { $n ->
        [one] { $n } Artikel
       *[other] { $n } Artikel
    }
shop-goods-show_code = Zeigen Sie diesen Abholcode an der Kasse:
shop-goods-terms = Waren werden an der Kasse abgeholt und nicht versandt. Sie berechtigen nicht zum Einlass und gehören Ihnen auch, wenn eine Veranstaltung abgesagt wird.
shop-goods-waiting = Abholbereit
shop-goods-withdrawal = Sie haben das Recht, diesen Vertrag bis { $days } Tage nach Abholung der Waren ohne Angabe von Gründen zu widerrufen.
shop-goods-yours = Ihre Artikel
