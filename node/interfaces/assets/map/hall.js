// An event's seats in flat arrays: their positions, and their states as snapshots and changes report them.

export const STATES = ["free", "held", "sold", "blocked"];
export const [FREE, HELD, SOLD, BLOCKED] = [0, 1, 2, 3];

export class Hall {
  /** @param {Seating.Layout} layout */
  constructor({ sections, categories, stage, shapes = [], retired_seats = [] }) {
    this.stage = stage;
    this.shapes = stage ? [stage, ...shapes] : shapes;
    /** @type {(Seating.Row & {section: number, first: number})[]} Empty until `label` is called, like `seats`. */
    this.rows = [];
    /** @type {Seating.Seat[]} */
    this.seats = [];
    this.sections = sections;
    this.categories = categories;
    this.size = 0;
    /** The index of each section's first seat. */
    this.first = sections.map(({ positions = [] }) => (this.size += positions.length / 3) - positions.length / 3);
    this.x = new Float32Array(this.size);
    this.y = new Float32Array(this.size);
    this.category = new Uint16Array(this.size);
    this.state = new Uint8Array(this.size);
    /** The channel of each sold seat, or -1, and the time of its sale. */
    this.channel = new Int32Array(this.size).fill(-1);
    this.soldAt = new Float64Array(this.size);
    /** The counts by state of each standing area. */
    this.standing = sections.map(({ capacity }) => (capacity ? [capacity, 0, 0, 0] : null));
    this.counts = [0, 0, 0, 0];
    this.box = [Infinity, Infinity, -Infinity, -Infinity];
    sections.forEach(({ positions = [] }, section) => {
      for (let at = 0, seat = this.first[section]; at < positions.length; at += 3, seat++) {
        this.x[seat] = positions[at] / 10;
        this.y[seat] = positions[at + 1] / 10;
        this.category[seat] = positions[at + 2];
      }
    });
    // A retired seat has no position, so nothing paints or finds it.
    for (const [section, seat] of retired_seats) {
      this.x[this.first[section] + seat] = this.y[this.first[section] + seat] = NaN;
    }
    this.x.forEach((x, seat) => isNaN(x) || this.#cover(x, this.y[seat]));
    if (this.size === retired_seats.length) this.box = [0, 0, 100, 0];
    this.pitch = this.#usualDistance() || 10;
    this.areas = this.#outlines();
    for (const { outline, label, x, y } of this.shapes) {
      if (label) this.#cover(x, y);
      for (let at = 0; at < outline.length; at += 2) this.#cover(outline[at], outline[at + 1]);
    }
    this.box = this.box.map((edge, index) => edge + this.pitch * (index < 2 ? -1.5 : 1.5));
  }

  /**
   * @param {number} x
   * @param {number} y
   */
  #cover(x, y) {
    const box = this.box;
    box[0] = Math.min(box[0], x);
    box[1] = Math.min(box[1], y);
    box[2] = Math.max(box[2], x);
    box[3] = Math.max(box[3], y);
  }

  /** Returns the lower quartile of the distances from a seat to the next. In a coach, the median is an aisle. */
  #usualDistance() {
    const sample = [];
    for (let seat = 1; seat < this.size; seat += Math.ceil(this.size / 2000)) {
      sample.push(Math.hypot(this.x[seat] - this.x[seat - 1], this.y[seat] - this.y[seat - 1]));
    }
    const apart = sample.filter((distance) => distance > 0).sort((a, b) => a - b);
    return apart[apart.length >> 2];
  }

  /** Areas without an outline stand side by side below the seats. */
  #outlines() {
    const areas = this.sections.flatMap(({ capacity, outline = [] }, section) =>
      capacity ? [{ section, outline }] : [],
    );
    const bare = areas.filter(({ outline }) => outline.length < 6);
    const [left, , right, bottom] = this.box;
    const whole = right - left || 100;
    bare.forEach((area, index) => {
      const x = left + ((index + 0.03) * whole) / bare.length;
      const width = (0.94 * whole) / bare.length;
      const y = bottom + whole * 0.06;
      const height = whole * 0.1;
      area.outline = [x, y, x + width, y, x + width, y + height, x, y + height];
    });
    for (const { outline } of areas) {
      for (let at = 0; at < outline.length; at += 2) this.#cover(outline[at], outline[at + 1]);
    }
    return areas;
  }

  /**
   * Adds the labels of rows and seats.
   * @param {{rows?: Seating.Row[]}[]} sections
   */
  label(sections) {
    let next = 0;
    this.rows = sections.flatMap(({ rows = [] }, section) =>
      rows
        .filter(({ seats }) => seats.length)
        .map(({ label, seats }) => ({ section, label, seats, first: (next += seats.length) - seats.length })),
    );
    this.seats = this.rows.flatMap(({ seats }) => seats);
    this.rows = this.rows.filter(({ first, seats }) => seats.some((_, index) => !isNaN(this.x[first + index])));
  }

  /**
   * Returns the labels of a seat, if they are known.
   * @param {number} seat
   */
  nameOf(seat) {
    const row = this.rows.findLast(({ first }) => first <= seat);
    return row && { section: this.sections[row.section].name, row: row.label, seat: this.seats[seat].number };
  }

  /**
   * Returns a seat's section, and its number there.
   * @param {number} seat
   */
  locate(seat) {
    const section = this.first.findLastIndex((first, index) => first <= seat && !this.standing[index]);
    return { section, seat: seat - this.first[section] };
  }

  /**
   * Returns the seat nearest to a point, within a seat's distance; -1 if there is none.
   * @param {number} x
   * @param {number} y
   */
  nearest(x, y, from = 0, to = this.size, within = this.pitch) {
    let best = -1;
    let least = within ** 2;
    for (let seat = from; seat < to; seat++) {
      const distance = (this.x[seat] - x) ** 2 + (this.y[seat] - y) ** 2;
      if (distance < least) {
        best = seat;
        least = distance;
      }
    }
    return best;
  }

  /** @param {{sections: Seating.SectionSnapshot[]}} snapshot */
  take(snapshot) {
    this.state.fill(FREE);
    this.counts = [0, 0, 0, 0];
    for (const one of snapshot.sections) {
      if (this.standing[one.section]) {
        const taken = [one.held_count, one.sold_count, one.blocked_count];
        const counts = [one.capacity - taken[0] - taken[1] - taken[2], ...taken];
        this.standing[one.section] = counts;
        counts.forEach((count, state) => (this.counts[state] += count));
        continue;
      }
      [one.held, one.sold, one.blocked].map(atob).forEach((bytes, plane) => {
        const first = this.first[one.section];
        const end = Math.min(one.seat_count, bytes.length * 8);
        for (let seat = 0; seat < end; seat++) {
          if (bytes.charCodeAt(seat >> 3) & (1 << (seat & 7))) this.state[first + seat] = plane + 1;
        }
      });
    }
    this.state.forEach((state, seat) => isNaN(this.x[seat]) || this.counts[state]++);
  }

  /**
   * @param {Seating.Change[]} changes
   * @param {(seat: number) => void} changed
   */
  apply(changes, changed) {
    for (const change of changes) {
      const from = STATES.indexOf(change.from);
      const to = STATES.indexOf(change.to);
      const area = this.standing[change.section];
      for (const counts of area ? [area, this.counts] : [this.counts]) {
        counts[from] -= change.count;
        counts[to] += change.count;
      }
      if (area) continue;
      for (let seat = this.first[change.section] + change.first, end = seat + change.count; seat < end; seat++) {
        this.state[seat] = to;
        this.soldAt[seat] = change.at_ms;
        this.channel[seat] = -1;
        changed(seat);
      }
    }
  }

  /** @param {{runs: number[][]}} sales */
  takeSales({ runs }) {
    for (const [section, first, count, channel, atMs] of runs) {
      if (this.standing[section]) continue;
      const seat = this.first[section] + first;
      this.channel.fill(channel, seat, seat + count);
      this.soldAt.fill(atMs, seat, seat + count);
    }
  }

  /**
   * Returns the counts by state of one section.
   * @param {number} section
   */
  countsOf(section) {
    const counts = [0, 0, 0, 0];
    for (let seat = this.first[section]; seat < (this.first[section + 1] ?? this.size); seat++) {
      if (!isNaN(this.x[seat])) counts[this.state[seat]]++;
    }
    return this.standing[section] ?? counts;
  }
}
