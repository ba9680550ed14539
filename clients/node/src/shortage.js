'use strict';
// Tells this process's lack of files or memory from a node's fault.
const {closeSync, openSync} = require('node:fs');
const {devNull} = require('node:os');

const CODES = ['EMFILE', 'ENFILE', 'ENOBUFS', 'ENOMEM'];

/**
 * @param {any} error of a socket that did not open
 * @returns {boolean}
 */
function isShortage(error) {
  if (CODES.includes(error.code) || error.errors?.some(isShortage)) return true;
  try {
    // A lookup that cannot read its configuration says that the name is unknown.
    if (error.syscall === 'getaddrinfo') closeSync(openSync(devNull, 'r'));
    return false;
  } catch (cause) {
    return isShortage(cause);
  }
}

module.exports = {isShortage};
