console-camera-on = Point the camera at the QR code.
console-camera-insecure = The camera needs HTTPS. Ask your manager for an address that starts with https://. You can still type a number or a name.
console-camera-denied = The camera is blocked. Allow it in the browser’s settings for this site, and try again.
console-camera-missing = No camera was found. Use a barcode reader, or type a number or a name.
console-camera-busy = Another app is using the camera. Close it, and try again.
console-camera-failed = The camera is not working. Try again, or open this page in Safari or Chrome.
console-camera-retry = Start the camera
console-camera-torch = Torch
