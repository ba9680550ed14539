'use strict';
// Warnings that do not flood the log.

const SAID_AGAIN_AFTER_MS = 60_000;

// For a trouble that may come with every request.
class RareWarning {
  #said = -Infinity;

  /** @param {string} message */
  say(message, always = false) {
    if (!always && performance.now() - this.#said <= SAID_AGAIN_AFTER_MS) return;
    this.#said = performance.now();
    console.error(`brigade: ${message}`);
  }
}

// How an adapter says that it cannot honour an option.
class Warnings {
  /** @type {Set<string>} */
  #said = new Set();
  #adapter;

  /** @param {string} adapter */
  constructor(adapter) {
    this.#adapter = adapter;
  }

  /**
   * Writes each message once, to stderr. Unlike process.emitWarning(), --no-warnings does not hide it.
   * @param {string} message
   */
  say(message) {
    if (this.#said.has(message)) return;
    this.#said.add(message);
    console.warn(`brigade: WARNING: ${this.#adapter}: ${message}`);
  }

  /** @param {Record<string, unknown>} options those that the adapter has not read */
  ignored(options) {
    for (const [name, value] of Object.entries(options)) {
      if (value !== undefined) this.say(`the option ${name} has no effect`);
    }
  }
}

exports.RareWarning = RareWarning;
exports.Warnings = Warnings;
