import { posix, relative } from 'node:path'

const PUBLIC =
  /^rxraft(\/(admin|archive|core|internal|operators|table|coordination|replica|thread|metrics|opentelemetry|nest|testing|client|client\/server|client\/websocket|kv|machine\/[a-z]+|storage\/[a-z]+|transport\/[a-z]+))?$/

const isFile = (name) => name.startsWith('.')

/** `*` stands for any text. A pattern names files from the root, as `./lib/*`, or else packages. */
const matches = (patterns, name) =>
  patterns.some(
    (pattern) =>
      isFile(pattern) === isFile(name) &&
      new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll('*', '.*')}$`).test(name),
  )

const isTypeOnly = ({ importKind, exportKind, specifiers = [] }) =>
  (importKind ?? exportKind) === 'type' || (specifiers.length > 0 && specifiers.every(isTypeOnly))

const list = { type: 'array', items: { type: 'string' } }

/** Like `no-restricted-imports`, which neither resolves relative paths nor sees `import()`. */
export const restrictedImports = {
  meta: {
    schema: [
      {
        type: 'object',
        properties: { allow: list, allowTypes: list, refuse: list, except: list },
        additionalProperties: false,
      },
    ],
    messages: { refused: 'This layer must not import {{kind}} from {{from}}.' },
  },
  create(context) {
    const [{ allow, allowTypes = [], refuse = [], except = [] }] = context.options
    const path = relative(import.meta.dirname, context.filename).replaceAll('\\', '/')
    const check = (node, isType) => {
      if (!node) return
      const from = node.value ?? context.sourceCode.getText(node).replaceAll('`', '')
      const name = isFile(from) ? `./${posix.join(posix.dirname(path), from)}` : from
      const isAllowed = matches(allow, name) || (isType && matches(allowTypes, name))
      const isPrivate = name.startsWith('rxraft') && !PUBLIC.test(name)
      const isRefused = matches(refuse, name) && !matches(except, name)
      if (isAllowed && !isPrivate && !isRefused) return
      const data = { kind: isType ? 'types' : 'values', from }
      context.report({ node, messageId: 'refused', data })
    }
    return {
      'ImportDeclaration, ExportNamedDeclaration, ExportAllDeclaration': (node) =>
        check(node.source, isTypeOnly(node)),
      ImportExpression: (node) => check(node.source, false),
      'CallExpression[callee.property.name="getBuiltinModule"]': (node) => {
        const [{ value: from }] = node.arguments
        if (matches(refuse, String(from)))
          context.report({ node, messageId: 'refused', data: { kind: 'values', from } })
      },
      TSImportType: (node) => check(node.source ?? node.argument.literal, true),
    }
  },
}
