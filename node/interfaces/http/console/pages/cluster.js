// The cluster: nodes, groups, leaders and replication lag, and the controls for node maintenance.
//
// A *group* is a Raft group; group 0 holds the cluster map. The *log level* is the version of the replicated log's
// format. `lost_folder` means that a node lacks its registered data directory.

import { get, send } from "../api.js";
import { action, formDialog, notify, submit } from "../ask.js";
import { panel } from "../components.js";
import { bar, button, card, field, h, mutedText, refill, select } from "../dom.js";
import { repeat } from "../live.js";
import { problemList } from "../problems.js";
import { table } from "../table.js";
import { number, t, word } from "../text.js";

/** Lists the events whose behaviour changes when the upgrade is finished. */
async function affectedEvents() {
  const { events = [] } = await get("/v1/upgrade/preview");
  return (
    events.length > 0 &&
    h(
      "div",
      {},
      h("p", {}, t("upgrade.events")),
      events.map(({ name, examined, changes }) =>
        h(
          "details",
          {},
          h("summary", {}, name),
          !examined && mutedText(t("upgrade.unexamined")),
          h(
            "ul",
            { lang: "en" },
            changes.map((change) => h("li", {}, change.description)),
          ),
        ),
      ),
    )
  );
}

/** @param {Page} page */
export async function open(page) {
  const { signal, may } = page;
  const nodesPart = h("div", { class: "live" });
  const groupsPart = h("div", { class: "live" });
  const upgradePart = h("div");
  const mayManage = may("nodes:manage");
  const done = () => {
    notify(t("done"));
    return refresh().catch(() => {});
  };

  /**
   * @param {string} verb
   * @param {number} id
   * @param {(key: string) => Promise<unknown>} write
   */
  const buttonWithConfirmation = (verb, id, write) =>
    button(t(`node.${verb}`), () =>
      formDialog(
        `${t(`node.${verb}`)} ${id}`,
        mutedText(t(`node.${verb}.hint`)),
        (_, key) => write(key).then(done),
        submit(`${t(`node.${verb}`)} ${id}`, "danger"),
      ),
    );

  /**
   * @param {Api["NodeView"]} node
   * @param {boolean} isUnresponsive
   */
  const nodeRow = ({ node_id, http_address, state, groups, leads, lost_folder, knows_log_level }, isUnresponsive) => [
    String(node_id),
    http_address,
    h(
      "span",
      { class: "badges" },
      h("span", { class: `badge ${state === "active" ? "open" : "paused"}` }, word("node", state)),
      isUnresponsive && h("span", { class: "badge bad" }, t("node.silent")),
      lost_folder && h("span", { class: "badge bad" }, t("node.lost")),
    ),
    number(groups),
    number(leads),
    knows_log_level ?? "–",
    mayManage &&
      bar(
        state === "active"
          ? buttonWithConfirmation("drain", node_id, (key) =>
              send("POST", `/v1/nodes/${node_id}/drain`, undefined, key),
            )
          : action(t("node.promote"), (key) => send("POST", `/v1/nodes/${node_id}/promote`, undefined, key).then(done)),
        state === "draining" &&
          buttonWithConfirmation("remove", node_id, (key) => send("DELETE", `/v1/nodes/${node_id}`, undefined, key)),
      ),
  ];

  /** @param {Api["GroupView"]} group */
  function groupRow({ group_id, leader, term, voters, sales, members }) {
    const others = voters.filter((voter) => voter !== leader).map((voter) => [voter, voter]);
    const transferLeadership = () =>
      formDialog(t("group.transfer"), field(t("node"), select({ name: "to" }, others)), ({ to }, key) =>
        send("POST", `/v1/groups/${group_id}/transfer`, { to: Number(to) }, key).then(done),
      );
    const replicas = members.map(({ node_id, state, lag, digest }) => {
      // `digest` is the result of comparing the replicas' state hashes. "disputed" means that the correct one is
      // unknown.
      const isUnhealthy = state === "stopped" || digest === "differs" || digest === "disputed";
      return h(
        "span",
        { class: `badge ${isUnhealthy ? "bad" : state === "leader" ? "open" : ""}` },
        [node_id, word("member", state), lag && t("group.lag", { count: lag }), isUnhealthy && digest]
          .filter(Boolean)
          .join(" · "),
      );
    });
    return [
      group_id ? String(group_id) : t("group.root"),
      leader ? String(leader) : h("span", { class: "badge bad" }, t("group.leaderless")),
      number(term),
      number(sales),
      h("span", { class: "badges" }, replicas),
      mayManage && others.length > 0 && button(t("group.transfer"), transferLeadership),
    ];
  }

  async function refresh() {
    const [{ nodes, log_level }, { groups, silent_nodes = [] }] = await Promise.all([
      get("/v1/nodes", signal),
      get("/v1/groups", signal),
    ]);
    refill(nodesPart, [nodes, silent_nodes], () =>
      table(
        t("nodes"),
        [
          t("node"),
          t("node.address"),
          t("column.state"),
          `#${t("groups")}`,
          `#${t("node.leads")}`,
          `#${t("node.level")}`,
          "",
        ],
        nodes.map((node) => nodeRow(node, silent_nodes.includes(node.node_id))),
      ),
    );
    refill(groupsPart, groups, () =>
      table(
        t("groups"),
        [t("group"), t("member.leader"), `#${t("group.term")}`, `#${t("page.catalogue")}`, t("group.replicas"), ""],
        groups.map(groupRow),
      ),
    );
    // An upgrade is unfinished while a node supports a higher log level than the cluster uses.
    const isUnfinished = nodes.some((node) => (node.knows_log_level ?? 0) > log_level);
    const finish = async () =>
      formDialog(
        t("upgrade.finish"),
        [mutedText(t("upgrade.hint")), await affectedEvents()],
        (_, key) => send("POST", "/v1/upgrade/finish", undefined, key).then(done),
        submit(t("upgrade.finish"), "danger"),
      );
    refill(
      upgradePart,
      isUnfinished,
      () =>
        isUnfinished &&
        card(t("upgrade"), mutedText(t("upgrade.hint")), mayManage && bar(action(t("upgrade.finish"), finish))),
    );
  }
  await repeat(signal, 2000, refresh);
  return [
    await problemList(page, true),
    upgradePart,
    panel({ title: t("nodes"), icon: "server" }, nodesPart),
    panel({ title: t("groups"), icon: "copy" }, groupsPart),
  ];
}
