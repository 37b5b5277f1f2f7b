// A state keeps the further fields of an error or a pattern in the data of its extension, which earlier releases skip.
import { isPlainObject } from '../protocol/support/values.ts'
import { extensionHead, tag } from './heads.ts'
import { decodeText, encodeText } from './utf8.ts'

type Field = readonly [name: string, value: unknown]

/** A library's error can refer to anything, such as a socket. So a field with more values than this is left out. */
const MAX_VALUES = 1024

const STANDARD = ['name', 'message', 'cause', 'stack']

export const fieldsOfError = (error: Error): Field[] =>
  Object.entries(error).filter(([name]) => !STANDARD.includes(name))

export const fieldsOfPattern = ({ lastIndex }: RegExp): Field[] =>
  lastIndex === 0 ? [] : [['lastIndex', lastIndex]]

export function tagWithFields(type: number, fields: readonly Field[]): number[] {
  const kept = fields.filter(([, value]) => isJson(value))
  if (kept.length === 0) return tag(type)
  const data = encodeText(JSON.stringify(kept))
  return [...extensionHead(type, data.length), ...data]
}

export function addFields<T extends object>(target: T, data: Uint8Array): T {
  if (data.length <= 1) return target
  for (const [name, value] of JSON.parse(decodeText(data, true)) as Field[]) {
    const isNew = !Object.hasOwn(target, name)
    const traits = isNew && { enumerable: true, writable: true, configurable: true }
    Object.defineProperty(target, name, { value, ...traits })
  }
  return target
}

function isJson(root: unknown): boolean {
  const values = [root]
  for (const value of values) {
    if (value === null || Number.isFinite(value)) continue
    if (typeof value === 'string' || typeof value === 'boolean') continue
    if (typeof value !== 'object' || !(Array.isArray(value) || isPlainObject(value))) return false
    for (const part of Object.values(value)) if (values.push(part) > MAX_VALUES) return false
  }
  return true
}
