// The page's texts, in English and Chinese. `{name}` stands for a value.

const en = {
  title: "Verify your queue position",
  about: "This page repeats the draw on your device. It sends nothing about you.",
  choose: "Open the evidence file",
  loading: "Loading the evidence…",
  checking: "Repeating the draw: {percent}%",
  proven: "Position {place} of {count}",
  provenMore: "This is the position that the draw gave you.",
  unknown: "Not verified",
  untrue: "Verification failed",
  keep: "Keep this link and the evidence file, and show both to the organiser.",

  promised: "The draw used the random seed that the seller committed to in your link.",
  drawn: "You are one of {count} who joined before the sale opened. Their order was decided only by the draw.",
  late: "The record shows that you joined after the sale opened. You are queued in order of arrival, behind the {count} who joined before it opened.",
  inOrder: "The seller's record shows that visitors were admitted in queue order.",
  party: "Others were admitted first because you wanted {party} tickets together and only {left} remained.",
  left: "The record shows that you left the queue.",
  removed: "The organiser removed you under rule {rule}.",
  admitted: "The record shows that you were admitted.",
  lanes: "You are in lane {lane} of {lanes}. The organiser decides how fast each lane moves.",
  beacon: "The draw also used a public random value. Compare it with the source that the organiser announced: {beacon}",
  root: "The organiser should have published this hash of the visitor list before that value existed: {root}",
  noBeacon: "The draw did not use a public random value, so the seller could have predicted the result.",
  signed: "The evidence is signed by key {key}.",
  unsigned: "This browser cannot check the signature of key {key}.",
  fingerprint: "Everybody in this queue should see the same code: {fingerprint}",

  link: "The link is incomplete: its “{field}” is missing or invalid. Open the full link that the shop gave you.",
  noFile: "The link does not include an evidence file. Download the file from the organiser and open it here.",
  unreachable:
    "The evidence cannot be loaded from {address}. It is published after the draw. Try again later, or download it and open it here.",
  large: "The evidence is larger than {megabytes} MB. Check it on a computer with “onsale verify-queue”.",
  unreadable:
    "This is not a valid evidence file. It may be incomplete or saved in a different format. Download it again.",
  early: "The draw has not taken place yet. Keep this link and come back later.",
  signature: "The evidence was changed after it was signed.",
  seed: "The draw did not use the random seed that the seller committed to.",
  list: "The visitor list differs from the one recorded before the draw.",
  misplaced: "Visitor {number} has a position that does not match the draw.",
  removal: "Visitor {number} was removed twice, or never joined.",
  passedOver: "Visitor {number} was skipped although enough tickets were available.",
  overtaken: "Visitor {number} was admitted before somebody ahead of them.",
  promise: "This draw does not match your link: it used a different random seed, or belongs to another event.",
  missing: "You are not in the list under your visitor number. If you joined after it was published, try again later.",
  told: "The shop reported position {told}, but the draw gives you position {place}.",
};

/** @type {typeof en} */
const zh = {
  title: "核验你的排队位置",
  about: "本页在你的设备上重新抽签，不会发送任何关于你的信息。",
  choose: "打开证据文件",
  loading: "正在加载证据……",
  checking: "正在重新抽签：{percent}%",
  proven: "第 {place} 位，共 {count} 位",
  provenMore: "这正是抽签给你的位置。",
  unknown: "尚未核验",
  untrue: "核验不通过",
  keep: "请保存此链接和证据文件，并出示给主办方。",

  promised: "抽签所用的随机种子与售票方在你的链接中承诺的一致。",
  drawn: "你是开售前到场的 {count} 人之一，先后顺序完全由抽签决定。",
  late: "记录显示你在开售后到场，按到场顺序排在开售前到场的 {count} 人之后。",
  inOrder: "根据售票方的记录，访客均按位置依次放行。",
  party: "当时只剩 {left} 张票，而你需要 {party} 张，因此其他人先被放行。",
  left: "记录显示你已离开队列。",
  removed: "主办方依据第 {rule} 条规则将你移出队列。",
  admitted: "记录显示你已被放行。",
  lanes: "你在第 {lane} 条通道（共 {lanes} 条）。各通道的速度由主办方决定。",
  beacon: "抽签混入了公开随机值。请与主办方公布的来源核对：{beacon}",
  root: "主办方应在该随机值产生之前公布名单的哈希值：{root}",
  noBeacon: "抽签未混入公开随机值，售票方有可能预知结果。",
  signed: "证据由密钥 {key} 签名。",
  unsigned: "此浏览器无法核验密钥 {key} 的签名。",
  fingerprint: "同一队列中的每个人都应看到相同的校验码：{fingerprint}",

  link: "链接不完整：“{field}”缺失或已损坏。请打开商店提供的完整链接。",
  noFile: "链接中没有证据地址。请从主办方下载证据并在此打开。",
  unreachable: "无法从 {address} 加载证据。证据在抽签后公布。请稍后再试，或下载后在此打开。",
  large: "证据超过 {megabytes} MB。请在电脑上用“onsale verify-queue”核验。",
  unreadable: "此文件不是排队证据，或者不完整，或者被另存为其他格式。",
  early: "抽签尚未进行。请保存此链接，稍后再来。",
  signature: "证据在签名后被修改过。",
  seed: "抽签没有使用证据中承诺的随机种子。",
  list: "访客名单与抽签前封存的名单不一致。",
  misplaced: "访客 {number} 的位置与抽签结果不符。",
  removal: "访客 {number} 被移出了两次，或者从未到场。",
  passedOver: "余票充足，访客 {number} 却被跳过。",
  overtaken: "访客 {number} 比排在前面的人更早被放行。",
  promise: "这不是向你承诺的那次抽签：随机种子不同，或者属于另一场活动。",
  missing: "名单中你的编号下不是你。如果你在名单公布后才到场，请稍后再试。",
  told: "商店告诉你的是第 {told} 位，但抽签结果是第 {place} 位。",
};

export const language =
  navigator.languages.map((tag) => tag.slice(0, 2)).find((tag) => ["en", "zh"].includes(tag)) ?? "en";

/**
 * @param {string} key
 * @param {Record<string, string | number>} [values]
 */
export function say(key, values = {}) {
  const texts = /** @type {Record<string, string>} */ (language === "zh" ? zh : en);
  return texts[key].replace(/{(\w+)}/g, (_, name) => values[name].toLocaleString(language));
}
