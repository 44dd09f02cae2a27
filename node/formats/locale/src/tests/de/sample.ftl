### Incomplete on purpose.

sample-title = Karten
sample-hello = Hallo
