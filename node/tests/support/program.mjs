// Starts the processes that tests need, and makes sure that none outlives the test run.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

/** A test that waits longer than this has failed. Set it lower while you work on a page. */
export const PATIENCE_MS = Number(process.env.PATIENCE_MS ?? 60000);

/** Polls until `probe` returns a truthy value, and returns it. */
export async function until(what, probe) {
  for (const end = Date.now() + PATIENCE_MS; Date.now() < end; await sleep(50)) {
    const found = await probe();
    if (found) return found;
  }
  throw new Error(`not reached: ${what}`);
}

/** Returns a probe that passes once a URL responds without a server error. */
export const responds = (url) => () =>
  fetch(url).then(
    ({ status }) => status < 500,
    () => false,
  );

const running = new Set();
process.once("exit", () => running.forEach((program) => program.kill()));

/** A process that can be killed and started again. By default, it runs the program that ONSALE names. */
export class Program {
  stdout = "";
  /** Standard output and standard error together. */
  output = "";

  constructor(directory, args, isReady, { path = process.env.ONSALE, env = {}, killSignal = "SIGKILL" } = {}) {
    Object.assign(this, { directory, args, isReady, path, env, killSignal });
  }

  async start() {
    this.process = spawn(this.path, this.args, { cwd: this.directory, env: { ...process.env, ...this.env } });
    this.ended = once(this.process, "close");
    running.add(this);
    this.process.stdout.on("data", (text) => (this.stdout += text));
    for (const stream of [this.process.stdout, this.process.stderr]) stream.on("data", (text) => (this.output += text));
    await this.#until("is ready", this.isReady);
    return this;
  }

  /** Waits until standard output matches a pattern, and returns the first group. */
  printed(pattern) {
    return this.#until(`prints ${pattern}`, () => pattern.exec(this.stdout)?.[1]);
  }

  async #until(what, probe) {
    const name = `${this.path} ${this.args[0]}`;
    try {
      return await until(`${name} ${what}`, () => {
        if (this.process.exitCode !== null) throw new Error(`${name} has exited: ${this.output}`);
        return probe();
      });
    } catch (error) {
      await this.kill();
      throw error;
    }
  }

  get isRunning() {
    return running.has(this);
  }

  async kill() {
    running.delete(this);
    this.process?.kill(this.killSignal);
    await this.ended;
  }
}
