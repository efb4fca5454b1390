/** Makes the entry the newest one of the map, and evicts the oldest if there are then more than `maxSize`. */
export function setNewest<Key, Value>(map: Map<Key, Value>, key: Key, value: Value, maxSize: number): void {
  map.delete(key);
  map.set(key, value);
  if (map.size <= maxSize) return;

  // Finding the first key skips every deleted entry, so doing that in each call would be quadratic.
  const [oldest = key] = map.keys();
  map.delete(oldest);
}
