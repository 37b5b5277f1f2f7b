// Runs the instructions of a Dockerfile without a container: each stage is a folder, and the host is its base image.
import { cpSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { execute } from '../e2e/npm.ts'

export interface Image {
  /** The folder that stands for `/`. */
  readonly root: string
  readonly cwd: string
  readonly env: NodeJS.ProcessEnv
  readonly command: readonly string[]
}

/** These describe a container, and change no file. */
const OF_CONTAINER = ['ARG', 'USER', 'VOLUME', 'EXPOSE', 'HEALTHCHECK', 'ENTRYPOINT']

const instructionsIn = (dockerfile: string): string[] =>
  readFileSync(dockerfile, 'utf8')
    .replace(/^\s*#.*\n/gm, '')
    .replaceAll('\\\n', '')
    .split('\n')
    .filter((line) => line !== '')

/** As in Docker, the last pattern that matches a path or one of its folders decides. */
function isIgnored(path: string, patterns: readonly string[]): boolean {
  const last = patterns.findLast((pattern) => {
    const source = pattern
      .replace(/^!/, '')
      .replace(/\.|\*\*\/|\*/g, (it) => ({ '.': '\\.', '*': '[^/]*' })[it] ?? '(.*/)?')
    return new RegExp(`^${source}(/|$)`).test(path)
  })
  return last !== undefined && !last.startsWith('!')
}

function copyContext(context: string, dockerfile: string, target: string): void {
  const patterns = readFileSync(`${dockerfile}.dockerignore`, 'utf8').match(/^[^#\n].*/gm)!
  for (const entry of readdirSync(context, { recursive: true, withFileTypes: true })) {
    const path = relative(context, join(entry.parentPath, entry.name))
    if (entry.isDirectory() || isIgnored(path, patterns)) continue
    mkdirSync(dirname(join(target, path)), { recursive: true })
    cpSync(join(context, path), join(target, path), { verbatimSymlinks: true })
  }
}

/** Builds in `folder`, which must lie so that no relative path of the context leads anywhere. */
export async function buildImage(
  dockerfile: string,
  context: string,
  folder: string,
): Promise<Image> {
  const stages = new Map<string, string>()
  let image!: Image
  const within = (text: string, root = image.root): string =>
    text.replace(/(?<=^|[\s"=])(?=\/(source|package|app|var)\b)/g, root)
  for (const instruction of instructionsIn(dockerfile)) {
    const [, verb = '', rest = ''] = /^(\w+) (.*)/.exec(instruction)!
    const words = rest.split(/\s+/)
    if (verb === 'FROM') {
      const root = join(folder, words[2] ?? 'image')
      mkdirSync(root, { recursive: true })
      stages.set(`--from=${words[2]}`, root)
      image = { root, cwd: root, env: hostVariables(), command: [] }
    } else if (verb === 'WORKDIR') {
      image = { ...image, cwd: within(rest) }
      mkdirSync(image.cwd, { recursive: true })
    } else if (instruction === 'COPY . .') copyContext(context, dockerfile, image.cwd)
    else if (verb === 'COPY') {
      const source = within(words[1]!, stages.get(words[0]!))
      cpSync(source, within(words[2]!), { recursive: true, verbatimSymlinks: true })
    } else if (verb === 'RUN') {
      // Only root can give a folder away.
      await execute('sh', ['-c', `chown() { :; }; ${within(rest)}`], {
        cwd: image.cwd,
        env: image.env,
      })
    } else if (verb === 'ENV') {
      const pairs = words.map((word) =>
        within(word).replace('$PATH', image.env['PATH']!).split(/=(.*)/, 2),
      )
      image = { ...image, env: { ...image.env, ...(Object.fromEntries(pairs) as object) } }
    } else if (verb === 'CMD') image = { ...image, command: JSON.parse(rest) as string[] }
    else if (!OF_CONTAINER.includes(verb)) throw new Error(`unknown instruction: ${instruction}`)
  }
  return image
}

/** The host's way to its registry, without the programs and settings of this project. */
function hostVariables(): NodeJS.ProcessEnv {
  const { PATH = '', REGISTRY_CA_CERTS, ...others } = process.env
  return {
    ...others,
    NODE_ENV: undefined,
    PATH: PATH.split(':')
      .filter((path) => !path.includes('node_modules'))
      .join(':'),
    NODE_EXTRA_CA_CERTS: REGISTRY_CA_CERTS,
    npm_config_prefer_offline: 'true',
  }
}
