// The types that the console's scripts share. `npm run prepare` generates `openapi.d.ts` from `http/openapi.json`.

type Api = import("./openapi").components["schemas"];

/** The content of an element. */
type Child = Node | string | number | false | null | undefined | Child[];

/** The top of a page. */
interface Heading {
  title?: Child;
  subtitle?: Child;
  /** The label and the address of the page above this one. */
  back?: string[];
  badges?: Child;
  actions?: Child;
  tabs?: Child;
}

/** The listeners for the server-sent events of `/v1/live`. */
interface LiveReaders {
  beat?: (nowMs: number) => unknown;
  event?: (event: Api["EventSummary"]) => unknown;
  queue?: (queue: Api["Queue"] | null) => unknown;
  seats?: (snapshot: Api["Seats"]) => unknown;
  changes?: (changes: Api["Changes"]) => unknown;
}

/** What a page's `open` is given. */
interface Page {
  /** Aborted when the page is left. */
  signal: AbortSignal;
  params: Record<string, string>;
  session: Api["Session"];
  /** The segments of the address after the page's own. */
  parts: string[];
  may(right?: string): boolean;
  /** Sets parts of the heading while the page opens. An event's page can set only `actions`. */
  heading(parts: Heading): void;
  /** Asks before the page is left while `isDirty` returns true. */
  guard(isDirty: () => unknown): void;
  reload(): Promise<void>;
  /** Names the live topics of the page's event that it follows, and their readers by event. */
  follow(topics: string[], readers: LiveReaders): void;

  // Only the pages of an event have these.
  event: Api["EventSummary"];
  listing: Api["Listing"];
  zone: string;
  /** The event's path in the API, and its address in the console. */
  path: Http.EventPath;
  href: string;
  /** The part of the address behind the page's name. */
  rest: string;
}

/** What the parts of an order's page are given. */
interface OrderView {
  page: Page;
  /** The order's path in the API. */
  path: Http.OrderPath;
  order: Api["Case"];
  /** Set for a season ticket, if the user may sell at the counter. */
  season?: Api["SeasonOrder"];
  tariff: Api["Tariff"];
}
