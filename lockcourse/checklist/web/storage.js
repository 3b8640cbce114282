// Remembers the user's stack in the browser. Where storage is blocked, it lasts until the page is closed.
import { isStack, pick } from "./logic/data.js";
import { isValid } from "./logic/migration.js";

const STACK_KEY = "lock-lab-stack";
let unstoredStack = {};

export function rememberedStack() {
  let stored;
  try {
    stored = JSON.parse(localStorage.getItem(STACK_KEY));
  } catch {
    // Storage is blocked, or the entry is damaged.
  }
  return pick({ ...stored, ...unstoredStack }, (key, value) => isStack(key) && isValid(key, value));
}

export function rememberStack(values) {
  const stack = { ...rememberedStack(), ...values };
  try {
    localStorage.setItem(STACK_KEY, JSON.stringify(stack));
    unstoredStack = {};
  } catch {
    unstoredStack = stack;
  }
}
