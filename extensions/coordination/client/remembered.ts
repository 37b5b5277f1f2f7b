/** A cache that begins anew when it has `most` values. */
export function remembered<K, V>(values: Map<K, V>, most: number, key: K, create: () => V): V {
  if (values.has(key)) return values.get(key)!
  if (values.size >= most) values.clear()
  return values.set(key, create()).get(key)!
}
