import type { S3mini } from 's3mini'
import { ConfigError, messageOf } from 'rxraft'
import { checkNames } from '../checkNames.ts'
import { optionalPeer } from './optionalPeer.ts'
import { REQUEST_TIMEOUT } from './patient.ts'
import type { ArchiveTarget } from './target.ts'

/** Options of `s3`. */
export interface S3Options {
  /** The URL of the service, without the bucket. Default: `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or Amazon S3. */
  readonly endpoint?: string | undefined
  /** Default: `AWS_REGION`, `AWS_DEFAULT_REGION`, or `us-east-1`. */
  readonly region?: string | undefined
  /** Default: `AWS_ACCESS_KEY_ID`. */
  readonly accessKeyId?: string | undefined
  /** Default: `AWS_SECRET_ACCESS_KEY`. */
  readonly secretAccessKey?: string | undefined
}

/**
 * A target in a bucket of Amazon S3, or of a service like it. It needs the package `s3mini`.
 *
 * ```ts
 * const target = s3('s3://backups/shop')
 * ```
 *
 * Throws `ConfigError` for a wrong URL or missing credentials. No error shows a credential.
 */
export function s3(url: string, options: S3Options = {}): ArchiveTarget {
  checkNames('s3', options)
  const { bucket, base } = placeOf(url)
  const { endpoint, ...settings } = settingsOf(options)
  const config = {
    ...settings,
    endpoint: `${endpoint}/${bucket}`,
    requestAbortTimeout: REQUEST_TIMEOUT,
  }
  let client: S3mini | undefined
  async function request<T>(send: (client: S3mini) => Promise<T>): Promise<T> {
    client ??= new (await optionalPeer<{ S3mini: typeof S3mini }>('s3mini')).S3mini(config)
    return send(client).catch((error: unknown) => {
      // The body of a refusal quotes the key's id and the signature, so it must not become a `cause`.
      throw new Error(explain(error, endpoint, bucket))
    })
  }
  return {
    name: `s3://${bucket}/${base}`.replace(/\/$/, ''),
    put: (key, bytes) => request((it) => it.putObject(base + key, bytes).then(read)),
    async get(key) {
      const bytes = await request((it) => it.getObjectArrayBuffer(base + key))
      if (bytes === null) throw new Error(`the bucket "${bucket}" has no object ${base}${key}`)
      return new Uint8Array(bytes)
    },
    async list(prefix) {
      const objects = await request((it) => it.listObjects('/', base + prefix))
      if (objects === null) throw new Error(noBucket(endpoint, bucket))
      return objects.map(({ Key }) => Key.slice(base.length))
    },
    delete: (key) => request((it) => it.deleteObject(base + key)),
  }
}

/** A response that nobody reads keeps its connection. */
const read = (response: Response) => response.arrayBuffer()

function placeOf(url: string): { bucket: string; base: string } {
  const [, bucket, path = ''] = /^s3:\/\/([\w.-]+)(\/[^?#@]*)?$/i.exec(String(url).trim()) ?? []
  if (bucket === undefined)
    throw new ConfigError(
      'the URL of s3',
      typeof url === 'string' ? withoutSecrets(url) : typeof url,
      's3://BUCKET or s3://BUCKET/PREFIX, without credentials or options',
    )
  const steps = path.split('/').filter((step) => step !== '')
  return { bucket, base: steps.map((step) => `${step}/`).join('') }
}

const withoutSecrets = (url: string): string =>
  url.replace(/^(\w+:\/\/)?.*@/s, '$1…@').replace(/[?#].*/s, '?…')

function settingsOf(options: S3Options) {
  const given = (option: keyof S3Options, ...variables: string[]): string | undefined =>
    [options[option], ...variables.map((name) => process.env[name])]
      // A secret from a file often ends with a line break.
      .map((text) => text?.trim())
      .find(Boolean)
  const required = (option: keyof S3Options, variable: string): string => {
    const value = given(option, variable)
    if (value !== undefined && /^[!-~]+$/.test(value)) return value
    throw new ConfigError(option, value && '…', `a credential in ASCII: set ${variable}`)
  }
  const region = given('region', 'AWS_REGION', 'AWS_DEFAULT_REGION') ?? 'us-east-1'
  if (!/^[\w-]+$/.test(region))
    throw new ConfigError('region', region, 'the name of a region, such as eu-central-1')
  const endpoint = given('endpoint', 'AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL')
  return {
    region,
    endpoint: originOf(endpoint ?? `s3.${region}.amazonaws.com`),
    accessKeyId: required('accessKeyId', 'AWS_ACCESS_KEY_ID'),
    secretAccessKey: required('secretAccessKey', 'AWS_SECRET_ACCESS_KEY'),
  }
}

function originOf(endpoint: string): string {
  const url = endpoint.includes('://') ? endpoint : `https://${endpoint}`
  if (/^https?:\/\/[^@?#]+$/i.test(url) && URL.canParse(url)) return url.replace(/\/+$/, '')
  const expected = 'a URL without credentials, such as https://s3.example.com'
  throw new ConfigError('endpoint', withoutSecrets(endpoint), expected)
}

const noBucket = (endpoint: string, bucket: string): string =>
  `${endpoint} has no bucket "${bucket}": create it, or correct its name`

const WRONG_REGION = 'the bucket is in another region: set AWS_REGION'

const REFUSALS: Readonly<Record<string, string>> = {
  InvalidAccessKeyId:
    "it does not know the access key: check AWS_ACCESS_KEY_ID. A role's temporary key needs the AWS SDK: see docs/reference/archive.md",
  SignatureDoesNotMatch: 'the secret key is wrong: check AWS_SECRET_ACCESS_KEY',
  AccessDenied: 'the key lacks a right: allow it to list the bucket, and to put, get and delete',
  RequestTimeTooSkewed: "this host's clock is wrong: correct it",
  AuthorizationHeaderMalformed: WRONG_REGION,
  PermanentRedirect: WRONG_REGION,
}

function explain(error: unknown, endpoint: string, bucket: string): string {
  const { status, serviceCode = '' } = error as { status?: number; serviceCode?: string }
  if (status === undefined) return `${endpoint} cannot be reached: ${messageOf(rootOf(error))}`
  if (serviceCode === 'NoSuchBucket') return noBucket(endpoint, bucket)
  const reason = Object.hasOwn(REFUSALS, serviceCode) ? `, because ${REFUSALS[serviceCode]}` : ''
  return `${endpoint} answers ${status} ${serviceCode}${reason}`
}

/** `fetch` only says that it has failed, and its cause says why. */
const rootOf = (error: unknown): unknown =>
  error instanceof Error && error.cause instanceof Error && error.cause.message !== ''
    ? rootOf(error.cause)
    : error
