/** The actions on a pod, shown as keys in the terminal and as buttons in the browser. */
export const POD_KEYS = [
  ["h", "hand over"],
  ["p", "pause/resume"],
  ["c", "partition/heal"],
  ["z", "freeze/thaw"],
  ["k", "kill -9"],
  ["w", "kill worker"],
  ["t", "SIGTERM"],
  ["r", "restart"],
  ["l", "lose 2"],
] as const;
