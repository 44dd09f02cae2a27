### Model-translated; not yet reviewed by a native speaker.

common-seat-range = Asientos { $label }
common-type-adult = Adulto
common-type-child = Infantil
common-type-student = Estudiante
common-type-senior = Sénior
common-type-youth = Joven
common-type-reduced = Reducida
common-type-standard = General
common-type-concession = Tarifa reducida
common-wallet-event = Evento
common-wallet-section = Zona
common-wallet-row = Fila
common-wallet-table = Mesa
common-wallet-seat = Asiento
common-wallet-places = Localidades
common-wallet-ticket = Entrada
common-wallet-arrival = Llegada
common-wallet-city = Ciudad
common-wallet-address = Dirección
common-wallet-venue = Recinto
common-wallet-type = Tipo
common-wallet-name = Nombre
common-wallet-description = Entrada para { $event }
