// Derives the types of an API call from its method and path, such as `/v1/events/${string}/tariff`.

declare namespace Http {
  type Paths = import("./openapi").paths;
  type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

  type EventPath = `/v1/events/${string}`;
  type OrderPath = `${EventPath}/orders/${string}`;

  /** Splits a path at its slashes, and drops its query. */
  type Segments<P> = P extends `${infer Path}?${string}`
    ? Segments<Path>
    : P extends `${infer First}/${infer Rest}`
      ? [First, ...Segments<Rest>]
      : [P];

  /** Lets each parameter of a route, such as `{event_id}`, match any one segment. */
  type Pattern<S> = { [I in keyof S]: S[I] extends `{${string}}` ? string : S[I] };
  type Patterns = { [R in keyof Paths]: Pattern<Segments<R>> };

  /** The document's route for a path, or `never`. */
  type Route<P> = { [R in keyof Paths]: Segments<P> extends Patterns[R] ? R : never }[keyof Paths];

  /** The document's operation for a method and a path, or `never`. */
  type Operation<M extends Method, P> = P extends string ? NonNullable<Paths[Route<P>][Lowercase<M>]> : never;

  /** The path itself if the operation exists. Otherwise it is a message, which the compiler's error shows. */
  type Path<M extends Method, P> = P extends string
    ? [Operation<M, P>] extends [never]
      ? `the API has no such ${M} route`
      : P
    : never;

  /** The query parameters of a path. An address outside the API may have any. */
  type Query<P> = [Operation<Method, P>] extends [never]
    ? Record<string, unknown>
    : Partial<Record<QueryName<Operation<Method, P>>, unknown>>;
  type QueryName<O> = O extends { parameters: { query?: infer Q } } ? keyof NonNullable<Q> : never;

  /** The body of a request, or `undefined` if it has none. Anything but JSON is sent as a string or a file. */
  type Body<M extends Method, P> = BodyOf<Operation<M, P>>;
  type BodyOf<O> = O extends { requestBody: { content: infer C } }
    ? { [T in keyof C]: T extends "application/json" ? C[T] : string | Blob }[keyof C]
    : undefined;

  /** The body and the idempotency key. The body can be left out only if the operation has none. */
  type Arguments<M extends Method, P> = [Body<M, P>] extends [undefined]
    ? [body?: undefined, key?: string]
    : [body: Body<M, P>, key?: string];

  /** The JSON of a successful response, or null if it has no content. */
  type Response<M extends Method, P> = ResponseOf<Operation<M, P>>;
  type ResponseOf<O> = O extends { responses: infer R } ? Json<R[keyof R & (200 | 201 | 204)]> : never;
  type Json<R> = R extends { content: { "application/json": infer J } } ? J : null;
}
