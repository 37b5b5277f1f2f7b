import { NestFactory } from '@nestjs/core'
import { App } from './app.ts'

const app = await NestFactory.create(App)
await app.enableShutdownHooks().listen(process.env.PORT ?? 3001, process.env.HOST ?? '127.0.0.1')
