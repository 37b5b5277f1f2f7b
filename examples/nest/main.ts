import { NestFactory } from '@nestjs/core'
import { ExpressAdapter } from '@nestjs/platform-express'
import { FastifyAdapter } from '@nestjs/platform-fastify'
import { App } from './app.ts'

const { PORT = 3000, HOST = '127.0.0.1', PLATFORM } = process.env

const adapter = PLATFORM === 'fastify' ? new FastifyAdapter() : new ExpressAdapter()
const app = await NestFactory.create(App, adapter)
app.enableShutdownHooks()
await app.listen(PORT, HOST)
