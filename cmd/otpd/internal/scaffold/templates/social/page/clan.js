// The clan's panel.

import { ServerError } from './otpd.js'
import { openPerson } from './friends.js'
import { isBlocked, profile, world } from './game.js'
import { $, button, element, onSubmit, say, showRows, showText } from './ui.js'

const taken = 12 // the code of a ServerError

onSubmit('#join', name => profile.Join(name))
onSubmit('#post', text => profile.Post(text))
onSubmit('#found', name => profile.Found(name).catch(error => {
  if (!(error instanceof ServerError && error.code === taken)) throw error
  say('Another clan has that name.')
}))

export function showClan() {
  const clan = world.all('Clan').find(({ id }) => id === profile.Clan)
  showText('#clan-name', clan?.Name ?? 'Clan')
  $('#clanless').hidden = Boolean(clan)
  for (const part of ['#members', '#clan-talk', '#post']) $(part).hidden = !clan
  if (!clan) return

  showRows('#members', [...clan.Members, null], (member, index) => {
    if (!member) return button('Leave', () => profile.Leave({}))
    return button(index ? member.Name : `★ ${member.Name}`, () => openPerson(member), 'member')
  })

  // All members get the same posts, so the page leaves out those of blocked players.
  const posts = clan.Posts.filter(post => !isBlocked(post.Author)).map(post => {
    return { ...post, name: clan.Members.find(member => member.ID === post.Author)?.Name ?? '' }
  })
  showRows('#posts', posts, post => {
    return element(post.Author === profile.id ? 'li.own' : 'li', element('small', post.name), post.Text)
  })
}
