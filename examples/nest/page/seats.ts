import { DatePipe } from '@angular/common'
import { Component, computed, inject, signal } from '@angular/core'
import { toSignal } from '@angular/core/rxjs-interop'
import { Session } from './session'

@Component({
  selector: 'app-seats',
  imports: [DatePipe],
  template: `
    <div class="screen">Screen</div>
    <div class="seats">
      @for (it of seats(); track it.seat) {
        <button [class]="it.state" [disabled]="it.state !== 'free'" (click)="send('hold', it.seat)">
          {{ it.seat }}
        </button>
      }
    </div>
    @if (problem()) {
      <p role="alert">{{ problem() }}</p>
    }
    <ul>
      @for (it of mine(); track it.seat) {
        <li>
          @if (it.state === 'held') {
            {{ it.seat }} is held until {{ it.until | date: 'HH:mm:ss' }}.
            <button class="primary" (click)="send('book', it.seat)">Book {{ it.seat }}</button>
          } @else {
            {{ it.seat }} is booked.
            {{ it.state === 'mailed' ? 'We have mailed your ticket.' : '' }}
          }
        </li>
      } @empty {
        <li>Choose a seat.</li>
      }
    </ul>
  `,
})
export class Seats {
  private readonly client = inject(Session).client
  protected readonly problem = signal<string | undefined>(undefined)
  protected readonly seats = toSignal(
    this.client.liveQuery({ type: 'seats' }, { timeout: Infinity }),
  )
  protected readonly mine = computed(() =>
    this.seats()?.filter(({ state }) => state !== 'free' && state !== 'taken'),
  )

  protected async send(type: 'hold' | 'book', seat: string): Promise<void> {
    this.problem.set(await this.client.apply({ type, seat }).catch(String))
  }
}
