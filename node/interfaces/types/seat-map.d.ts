// The types of the seat map. They are kept out of its scripts, which buyers download within a budget of 20 kB.

declare namespace Seating {
  interface Shape {
    outline: number[];
    label: string;
    x: number;
    y: number;
    color: string;
  }

  interface Section {
    name: string;
    capacity: number;
    category: number;
    outline?: number[];
    /** Lists x and y in tenths, and the category, for every seat. */
    positions?: number[];
  }

  interface Seat {
    number: string;
    accessible?: boolean;
    companion?: boolean;
    restricted_view?: boolean;
    aisle_after?: boolean;
  }

  interface Row {
    label: string;
    seats: Seat[];
  }

  interface Layout {
    sections: Section[];
    categories: { name: string; color: string }[];
    stage?: Shape | null;
    shapes?: Shape[];
    /** The indices of the section and the seat. */
    retired_seats?: number[][];
  }

  /** A section's counts, and a Base64 bitmap of its seats for each state. */
  interface SectionSnapshot {
    section: number;
    capacity: number;
    seat_count: number;
    held_count: number;
    sold_count: number;
    blocked_count: number;
    held: string;
    sold: string;
    blocked: string;
  }

  /** A run of adjacent seats that changed state. */
  interface Change {
    section: number;
    first: number;
    count: number;
    from: string;
    to: string;
    at_ms: number;
  }

  /** `of` and `ofArea` return an index into `colours`. */
  interface Colouring {
    colours: string[];
    of: (seat: number) => number;
    ofArea?: (section: number) => number;
  }

  /** The format of the shop's `plan/compact.rs`. */
  interface CompactPlan {
    unit: number;
    stage: Shape | null;
    shapes: Shape[];
    x: number[];
    y: number[];
    numbers: (number | string)[];
    kinds: number[];
    sections: (Section & { rows: [string, number][] })[];
  }

  /** What the shop embeds in the page for the map. */
  interface MapData {
    plan: string;
    version: number;
    seats: string;
    names: [string, string][];
    photos: [number, string][];
    held: number[][];
    soldOut: number[];
    tables: number[];
    texts: Record<string, string>;
  }

  interface Price {
    total: number;
    sections: number[][];
  }

  /** What the shop embeds in the page for the prices. */
  interface Offer {
    categories: { name: string; color: string; closed: boolean; price: Price | null }[];
    money: { pattern: string; locale: string; currency: string; decimals: number };
    max: number;
    texts: Record<string, string>;
  }
}
