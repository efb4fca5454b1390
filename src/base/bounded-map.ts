/** Makes the entry the newest one of the map, and evicts the oldest if there are then more than `maxSize`. */
export function setNewest<Key, Value>(map: Map<Key, Value>, key: Key, value: Value, maxSize: number): void {
  map.delete(key);
  map.set(key, value);
  const [oldest = key] = map.keys();
  if (map.size > maxSize) map.delete(oldest);
}
