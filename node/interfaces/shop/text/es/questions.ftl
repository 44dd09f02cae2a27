### Model-translated; not yet reviewed by a native speaker.

shop-questions-title = Preguntas del organizador
shop-questions-yours = Sus respuestas
shop-questions-ticket = Entrada { $number }
shop-questions-optional = (opcional)
shop-questions-choose = Elija…
shop-questions-yes = Sí
shop-questions-no = No
shop-questions-missing = Responda a esta pregunta.
shop-questions-check = Revise sus respuestas más abajo.
shop-questions-shortened = Puede que algunas respuestas no se hayan guardado. Revíselas antes de pagar.
shop-questions-bad_date = Introduzca una fecha como 1990-12-31.
