// The types that the page's comments name.

import type { Game as Classes, OwnPlayer, Player, PlayerBody as Body, PlayerBuildRequest, PlayerStickInputsItem as Stick, Thing_ as Thing, Wolf } from './classes.js'

export type { Body, Classes, OwnPlayer, Player, Stick, Thing, Wolf }

/** A place on a map, in metres. */
export type Spot = { X: number; Y: number }
export type Tool = 'axe' | PlayerBuildRequest['Kind']

/** What can be hit. A field that only the other class has is undefined, which tells them apart. */
export type Target = Thing | Wolf & { Kind?: undefined }
/** Any object that is drawn. */
export type Sprite = Target & { Body?: undefined } | Player & { Kind?: undefined; Pos?: undefined }

/** A text that rises, or else chips that fly. `since` is by performance.now(). */
export type Effect = { at: Spot; since: number; colour: string | undefined; text?: string }

/** The object `game` of main.js, where its members are explained. */
export interface Game {
  me: OwnPlayer | undefined
  shown: Body | undefined
  boat: Thing | undefined
  facing: number
  walking: boolean
  tool: Tool
  effects: Effect[]
  corrections: number
  swungAt: number
  struck: WeakMap<Sprite, number>
  here<K extends 'Player' | 'Thing' | 'Wolf'>(type: K): Classes['classes'][K][]
  cargo(boat: Partial<Thing>): Thing[]
  at(o: Sprite): Spot & { Sailing?: boolean }
  usable(): Thing | undefined
  target(): Target | undefined
  pointed(): Spot
  ready(): boolean
}

/** The game after the player has entered. */
export type Playing = Game & { me: OwnPlayer }

/** Draws a thing, or the preview of one, which has only a position. */
export type Look = (thing: Partial<Thing> & { Pos: Spot }, now: number, game: Playing) => void

/** The element that a selector finds. */
export type Found<S> = S extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[S] : HTMLElement
/** What can be assigned to a new element. */
export type Properties<Tag> = Partial<Omit<Found<Tag>, 'style'>> & { style?: string }
