console-camera-on = 请将摄像头对准二维码。
console-camera-insecure = 摄像头需要 HTTPS。请向负责人索取以 https:// 开头的网址。您仍可输入票号或姓名。
console-camera-denied = 摄像头权限被拒绝。请在浏览器的网站设置中允许使用摄像头，然后重试。
console-camera-missing = 未找到摄像头。请使用扫码枪，或输入票号或姓名。
console-camera-busy = 其他应用正在使用摄像头。请关闭该应用后重试。
console-camera-failed = 摄像头无法使用。请重试，或用 Safari 或 Chrome 打开本页。
console-camera-retry = 开启摄像头
console-camera-torch = 手电筒
