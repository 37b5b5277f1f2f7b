import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { Child } from './child.ts'
import { freePort } from './ports.ts'

export interface NginxOptions {
  /** The servers behind it, as `HOST:PORT`. Its `location` knows them as `app`. */
  readonly upstreams: readonly string[]
  /** Default: `round-robin`. */
  readonly balance?: 'round-robin' | 'ip_hash'
  /** Ends TLS with this certificate, in PEM. */
  readonly tls?: { readonly cert: string | Uint8Array; readonly key: string | Uint8Array }
  /** The lines in `location /`. Default: `WEB_SOCKET_LINES` and `FURTHER_LINES`. */
  readonly location?: string
  /** The most sockets, of which a visitor takes two. Default: 1024. */
  readonly connections?: number
}

/** The least that passes WebSockets on. */
export const WEB_SOCKET_LINES = `
  proxy_pass http://app;
  proxy_http_version 1.1;
  proxy_set_header Upgrade $http_upgrade;
  proxy_set_header Connection upgrade;`

/** They name the visitor, and let a client leave a cut-off server in spite of `ip_hash`. */
const FURTHER_LINES = `
  proxy_set_header X-Forwarded-Host $http_host;
  proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
  proxy_set_header X-Forwarded-Proto $scheme;
  proxy_next_upstream error timeout http_503;`

/** A real nginx on a free port of 127.0.0.1, with one worker. */
export class Nginx {
  readonly #directory = mkdtempSync(join(tmpdir(), 'rxraft-nginx-'))
  readonly #child: Child

  private constructor(
    readonly port: number,
    private options: NginxOptions,
  ) {
    this.#configure()
    const env = { ...process.env, PATH: `${process.env['PATH']}${delimiter}/usr/sbin` }
    const args = ['-p', this.#directory, '-c', 'nginx.conf', '-e', 'stderr']
    this.#child = new Child('nginx', args, { env, detached: true })
  }

  static async start(options: NginxOptions): Promise<Nginx> {
    const nginx = new Nginx(await freePort(), options)
    await nginx.#untilLogged('start worker process ')
    return nginx
  }

  /** Such as `https://127.0.0.1:15000`. */
  get origin(): string {
    return `${this.options.tls ? 'https' : 'http'}://127.0.0.1:${this.port}`
  }

  /** Does what `nginx -s reload` does. Resolves once the old worker has cut its WebSockets, after 100 ms. */
  async reload(changes: Partial<NginxOptions> = {}): Promise<void> {
    this.options = { ...this.options, ...changes }
    this.#configure()
    const reloaded = this.#untilLogged('exited with code 0')
    this.#child.process.kill('SIGHUP')
    await reloaded
  }

  async stop(): Promise<void> {
    await this.#child.end('SIGTERM')
    rmSync(this.#directory, { recursive: true, force: true })
  }

  #untilLogged(text: string): Promise<boolean> {
    const from = this.#child.stderr.length
    return this.#child.until(() => this.#child.stderr.includes(text, from), `nginx: ${text}`)
  }

  #configure(): void {
    const { upstreams, balance, tls, location = WEB_SOCKET_LINES + FURTHER_LINES } = this.options
    const write = (name: string, data: string | Uint8Array) =>
      writeFileSync(join(this.#directory, name), data)
    if (tls) write('cert.pem', tls.cert)
    if (tls) write('key.pem', tls.key)
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
    write(
      'nginx.conf',
      `daemon off;
      ${process.getuid?.() === 0 ? 'user root;' : ''}
      pid nginx.pid;
      error_log stderr notice;
      worker_shutdown_timeout 100ms;
      events { worker_connections ${this.options.connections ?? 1024}; }
      http {
        access_log off;
        ${temporary.map((name) => `${name}_temp_path ${name};`).join(' ')}
        upstream app {
          ${balance === 'ip_hash' ? 'ip_hash;' : ''}
          ${upstreams.map((address) => `server ${address} max_fails=0;`).join(' ')}
        }
        server {
          listen 127.0.0.1:${this.port} ${tls ? 'ssl' : ''};
          ${tls ? 'ssl_certificate cert.pem; ssl_certificate_key key.pem;' : ''}
          location / { ${location} }
        }
      }`,
    )
  }
}
