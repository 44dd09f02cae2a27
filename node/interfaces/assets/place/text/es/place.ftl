### Model-translated; not yet reviewed by a native speaker.

place-note = Traducido por un modelo de lenguaje. Puede contener errores.
place-title = Verifique su puesto en la cola
place-about = Esta página repite el sorteo en su dispositivo. No envía ningún dato suyo.
place-choose = Abrir el archivo de pruebas
place-loading = Cargando las pruebas…
place-checking = Repitiendo el sorteo: { $percent } %
place-proven = Puesto { $place } de { $count }
place-provenMore = Este es el puesto que le asignó el sorteo.
place-unknown = Sin verificar
place-untrue = La verificación ha fallado
place-keep = Guarde este enlace y el archivo de pruebas, y muéstreselos al organizador.
place-promised = El sorteo usó la semilla aleatoria a la que el vendedor se comprometió en su enlace.
place-drawn =
    { $count ->
        [one] Solo usted entró antes del inicio de la venta.
       *[other] Usted es una de las { $count } personas que entraron antes del inicio de la venta. El orden lo decidió únicamente el sorteo.
    }
place-late = Según el registro, entró después del inicio de la venta. Está en la cola por orden de llegada, detrás de quienes entraron antes del inicio ({ $count }).
place-inOrder = Según el registro del vendedor, se dio paso a los visitantes por orden de cola.
place-party = Otros pasaron antes porque usted quería { $party } entradas juntas y solo había { $left }.
place-left = Según el registro, salió de la cola.
place-removed = El organizador retiró su puesto conforme a la norma { $rule }.
place-admitted = Según el registro, se le dio paso.
place-lanes = Está en la fila { $lane } de { $lanes }. El organizador decide a qué ritmo avanza cada fila.
place-beacon = El sorteo usó además un valor aleatorio público. Compárelo con la fuente que anunció el organizador: { $beacon }
place-root = El organizador debería haber publicado este hash de la lista de visitantes antes de que existiera ese valor: { $root }
place-noBeacon = El sorteo no usó un valor aleatorio público, por lo que el vendedor podría haber previsto el resultado.
place-signed = Las pruebas están firmadas con la clave { $key }.
place-unsigned = Este navegador no puede comprobar la firma de la clave { $key }.
place-fingerprint = Todas las personas de esta cola deberían ver el mismo código: { $fingerprint }
place-link = El enlace está incompleto: el campo «{ $field }» falta o no es válido. Abra el enlace completo que le dio la tienda.
place-noFile = El enlace no incluye un archivo de pruebas. Descargue el del organizador y ábralo aquí.
place-unreachable = No se pueden cargar las pruebas desde { $address }. Se publican tras el sorteo. Inténtelo más tarde, o descárguelas y ábralas aquí.
place-large = Las pruebas ocupan más de { $megabytes } MB. Compruébelas en un ordenador con «onsale verify-queue».
place-unreadable = Este archivo de pruebas no es válido. Puede que esté incompleto o guardado en otro formato. Descárguelo de nuevo.
place-early = El sorteo aún no se ha celebrado. Guarde este enlace y vuelva más tarde.
place-signature = Las pruebas se modificaron después de firmarse.
place-seed = El sorteo no usó la semilla aleatoria a la que se comprometió el vendedor.
place-list = La lista de visitantes difiere de la registrada antes del sorteo.
place-misplaced = El puesto del visitante { $number } no coincide con el sorteo.
place-removal = El visitante { $number } fue retirado dos veces o nunca entró.
place-passedOver = Se omitió al visitante { $number } aunque había entradas suficientes.
place-overtaken = El visitante { $number } pasó antes que alguien que iba delante.
place-promise = Este sorteo no coincide con su enlace: usó otra semilla aleatoria o pertenece a otro evento.
place-missing = No figura en la lista con su número de visitante. Si entró después de que se publicara, inténtelo más tarde.
place-differs = La tienda indicó el puesto { $reported }, pero el sorteo le asigna el { $place }.
