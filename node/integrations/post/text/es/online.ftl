email-online-place = En línea
email-online-join = Unirse en línea
email-online-personal = El enlace para unirte es personal y funciona mientras tu entrada sea válida. Si hay instrucciones, están en la página de tu entrada.
email-online-at_seller = Para unirte en línea, abre tu entrada donde la compraste.
