// Checks that the compiler rejects wrong API calls. `npm run typecheck` fails if an expected error is missing.

import { get, getUnless, send, withQuery } from "../http/console/api.js";

declare const path: Http.EventPath;
declare const unknownPath: string;

(await get(`${path}/tariff`)).currency satisfies string;
(await get(withQuery("/v1/catalogue", { page_size: 1 }))).total satisfies number;
await send("PUT", `${path}/note`, { note: "Sold out" });

// @ts-expect-error The path is misspelt.
await get(`${path}/tarif`);
// @ts-expect-error A parameter matches only one segment.
await get(`${path}/orders/1/tariff`);
// @ts-expect-error The path could be anything.
await get(unknownPath);
// @ts-expect-error One of two paths does not exist.
await send("POST", `${path}/${unknownPath ? "open" : "shut"}`);
// @ts-expect-error The route has another method.
await send("DELETE", `${path}/note`);
// @ts-expect-error The query parameter does not exist.
withQuery("/v1/catalogue", { pagesize: 1 });
// @ts-expect-error The body is missing.
await send("PUT", `${path}/note`);
// @ts-expect-error The body has an unknown field.
await send("PUT", `${path}/note`, { note: "Sold out", colour: "red" });
// @ts-expect-error A field of the body has the wrong type.
await send("PUT", `${path}/note`, { note: 1 });
// @ts-expect-error The response has no such field.
(await get(`${path}/tariff`)).curency;
// @ts-expect-error The response may be null.
(await getUnless("NO_PRICES", `${path}/prices`)).version;
