import { Component, inject } from '@angular/core'
import { toSignal } from '@angular/core/rxjs-interop'
import { Seats } from './seats'
import { Session } from './session'

@Component({
  selector: 'app-root',
  imports: [Seats],
  template: `
    <header>
      <h1>Metropolis <small>Tonight at 20:00</small></h1>
      @if (session.user(); as user) {
        <button (click)="session.logOut()">Log out {{ user }}</button>
      }
    </header>
    @if (connection()?.state === 'offline') {
      <p role="alert">You are offline, so the seats may be out of date.</p>
    }
    @if (session.user()) {
      <app-seats />
    } @else if (session.user() === null) {
      <form (submit)="$event.preventDefault(); session.logIn(name.value)">
        <input #name aria-label="Name" placeholder="Your name" maxlength="30" required />
        <button class="primary">Log in</button>
      </form>
    }
  `,
})
export class App {
  protected readonly session = inject(Session)
  protected readonly connection = toSignal(this.session.client.connection$)
}
