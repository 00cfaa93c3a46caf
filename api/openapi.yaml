# What a node answers over HTTP. A test compares this file with the routes and with the Go types.
openapi: 3.1.0
info:
  title: scomconnector
  version: v1
  description: >-
    Every node answers the same questions; what only the leader knows (lag, last errors, health of servers) is zero or
    "unknown" elsewhere. Times are UTC; one that is not there means never. Fields may be added, never renamed.
security:
  - {}
  - readToken: []
paths:
  /:
    get:
      summary: The Overview page
      responses:
        "200":
          description: HTML. With ?refresh=off it does not update itself. With ?as=update&page=NAME it is one page event of /api/v1/events.
        "401":
          $ref: "#/components/responses/Refused"
  /destinations:
    get:
      summary: The page with each destination's servers, cursor, backlog, parked alerts and filter counts
      responses:
        "200":
          description: HTML
        "401":
          $ref: "#/components/responses/Refused"
  /cluster:
    get:
      summary: The page with the members, SCOM servers, close requests and failovers
      responses:
        "200":
          description: HTML
        "401":
          $ref: "#/components/responses/Refused"
  /page.js:
    get:
      summary: The status page's script; without it the page renews itself
      responses:
        "200":
          description: JavaScript
        "401":
          $ref: "#/components/responses/Refused"
  /zone.js:
    get:
      summary: Stores the browser's time zone in a cookie; without it the pages use the node's
      responses:
        "200":
          description: JavaScript
        "401":
          $ref: "#/components/responses/Refused"
  /settings:
    get:
      summary: A page with the settings in use, or an earlier version, passwords as references; it changes nothing
      parameters:
        - name: version
          in: query
          schema:
            type: integer
      responses:
        "200":
          description: HTML. It needs no JavaScript.
        "400":
          description: HTML. The version is no number.
        "401":
          $ref: "#/components/responses/Refused"
        "404":
          description: HTML. There is no such version.
  /act/{act}:
    get:
      summary: A page that says what an act would do, and has its form; it changes nothing
      description: >-
        Acts are try (with what, lam or scom), transfer, retry-request and remove-request (with id), retry-alert and remove-alert (with pipeline and key), rewind (with pipeline and to; without
        to the page asks for it).
      parameters:
        - $ref: "#/components/parameters/act"
      responses:
        "200":
          description: HTML. It needs no JavaScript.
        "401":
          $ref: "#/components/responses/Refused"
        "404":
          description: There is no such act, or what it is to be done to is gone.
        "409":
          description: HTML. It would be refused.
        "503":
          description: HTML. The cluster has no leader.
    post:
      summary: The page's own form
      description: >-
        It needs the one-time code of the page, good for ten minutes, one sending, this act, its target, and the machine that was shown it.
        The operator token, where one is configured, is a field of the form. Every answer is the page, with what was done or why it was
        refused. Programs use /api/v1.
      security: []
      parameters:
        - $ref: "#/components/parameters/act"
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema:
              type: object
              required: [code]
              properties:
                code:
                  type: string
                token:
                  type: string
      responses:
        "200":
          description: HTML. Done, and what may be done next.
        "400":
          description: HTML. The form makes no sense.
        "401":
          description: HTML. The operator token is missing or wrong.
        "403":
          description: HTML. Not from there, or the form is too old.
        "404":
          description: There is no such act, or what it was to be done to is gone.
        "409":
          description: HTML. Refused, or sent before.
        "415":
          description: HTML. Not a form.
        "503":
          description: HTML. The cluster has no leader, or it is not known whether this was done.
  /api/v1/events:
    get:
      summary: Server-sent events of the status
      description: >-
        An event with the name status and the status as JSON comes at once, within a second whenever something that matters changes, and
        every three seconds otherwise; between them heartbeat comments. A node that stops sends an event with the name stopping. At most
        64 listeners per node.
      parameters:
        - name: as
          in: query
          description: status, or page for the part of a page that changes, as HTML; page=NAME names one other than the Overview
          schema:
            type: string
            enum: [status, page]
      responses:
        "200":
          description: A stream that ends with the node
          content:
            text/event-stream:
              schema:
                type: string
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /maintenance:
    get:
      summary: A page with who leads, what would happen, and the form; it changes nothing
      parameters:
        - $ref: "#/components/parameters/formNode"
        - $ref: "#/components/parameters/formAction"
      responses:
        "200":
          description: HTML. It needs no JavaScript.
        "401":
          $ref: "#/components/responses/Refused"
    post:
      summary: The page's own form
      description: >-
        Has a node enter or leave maintenance, or this node take over. It needs the one-time code of the page, good for ten minutes,
        one sending and the machine that was shown it; programs use /api/v1/maintenance and /api/v1/takeover. The operator token, where
        one is configured, is a field of the form. Every answer is the page, with what was done or why it was refused.
      security: []
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema:
              type: object
              required: [code, action]
              properties:
                code:
                  type: string
                action:
                  type: string
                  enum: [enter, leave, takeover]
                node:
                  type: string
                force:
                  type: boolean
                sticky:
                  type: boolean
                token:
                  type: string
      responses:
        "200":
          description: HTML. Done, and what may be done next.
        "400":
          description: HTML. The form makes no sense.
        "401":
          description: HTML. The operator token is missing or wrong.
        "403":
          description: HTML. Not from this machine or not from this node's page, or the code is none or too old.
        "404":
          description: HTML. There is no such node.
        "409":
          description: HTML. Refused with the reason and what to do, or the form was sent before.
        "413":
          description: HTML. The form is too large.
        "415":
          description: HTML. This is no form.
        "503":
          description: HTML. No leader, the outcome is not known, or too many forms.
  /event_post/:
    post:
      summary: Close an alert in SCOM, or change it; for moobots, on any node
      description: >-
        With or without slashes at the end, and more of them at either; any Content-Type. Open unless a callback token is configured.
        The body is the original's, and may have 512 KiB: room for the whole text of any event that Moogsoft was sent. What is answered 200 is in the replicated outbox and is carried out, or parked where SCOM refuses it,
        whatever happens to this node. Sent again it does no harm. Ids of the connector's own events are answered already_closed.
      security:
        - {}
        - callbackToken: []
        - callbackPassword: []
      parameters:
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/idempotencyKey"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id]
              properties:
                id:
                  type: string
                  description: The alert's GUID in SCOM, which is external_id in Moogsoft, or its default signature GROUP::GUID; with or without braces, in any case
                managementGroup:
                  type: string
                  description: The answer is 421 if this connector reads another management group, and does not remember having sent the alert
                onlyIfSent:
                  type: boolean
                  description: The answer is 421 if this connector does not remember having sent the alert. It forgets closed alerts after some minutes
                externalId:
                  description: Not used
                description:
                  description: Not used
                detail:
                  type: string
                  description: >-
                    One of the settings' CallbackActions; or Update, to change fields only. Missing, null or empty it means Closed, but the
                    answer is 400 if an unknown key plainly asks for something else. That is a misspelt detail with another value than Closed,
                    a key like state, status or action with a word like acknowledged, assigned or in progress, or resolutionState below 254.
                ticketId:
                  type: string
                  description: At most 150 characters; as all fields, null leaves it as it is, and an empty text clears it
                owner:
                  type: string
                  description: At most 255 characters
                customField1:
                  type: string
                  description: At most 255 characters; customField2 to customField10 likewise
                comment:
                  type: string
                  description: Stands in the alert's history; cut after 1000 characters
      responses:
        "200":
          description: Accepted, or nothing needs to be done
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/CloseAnswer"
        "400":
          $ref: "#/components/responses/NotTaken"
        "401":
          $ref: "#/components/responses/NotTaken"
        "403":
          $ref: "#/components/responses/NotTaken"
        "404":
          $ref: "#/components/responses/NotTaken"
        "409":
          description: SCOM refuses, and the request is parked; only with wait
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/CloseAnswer"
        "413":
          $ref: "#/components/responses/NotTaken"
        "421":
          $ref: "#/components/responses/NotTaken"
        "429":
          $ref: "#/components/responses/NotTaken"
        "503":
          $ref: "#/components/responses/NotTaken"
  /healthz:
    get:
      summary: Whether this process can do its part, whatever the other nodes do
      security: []
      responses:
        "200":
          description: alive
        "503":
          description: It is stopping, or its store has failed; the reasons, one a line. Without the read token, where one is configured, no reasons.
  /readyz:
    get:
      summary: Whether this node can take a close request
      security: []
      responses:
        "200":
          description: ready
        "503":
          description: Not ready; the reasons, one a line. Without the read token, where one is configured, no reasons.
  /leader:
    get:
      summary: Whether this node polls; for a load balancer in front of the nodes
      security: []
      responses:
        "200":
          description: leader
        "503":
          description: not the leader
  /metrics:
    get:
      summary: Prometheus metrics of this process
      responses:
        "200":
          description: The text format
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/status:
    get:
      summary: All that the status page shows
      responses:
        "200":
          description: This node's view of everything
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Status"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/config:
    get:
      summary: The cluster-wide settings, with references only in place of secrets
      parameters:
        - $ref: "#/components/parameters/version"
      responses:
        "200":
          description: One version. The header ETag is the version in quotes.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Settings"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
    put:
      summary: Put other settings into use
      description: >-
        The body is the text of SCOMConnectorConfig.json. It is checked by the node that takes it, with the secrets and
        certificates it names (a witness, which has none, checks the text alone); the other members do not check it before it
        is in use. Where the text has plain:(hidden), the secret is kept, as long as address and account beside it are
        unchanged. A text that is in use already is no new version, and no conflict either.
      security:
        - {}
        - operatorToken: []
      parameters:
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/from"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
      responses:
        "200":
          description: The version in use now; the leader takes it up within a second
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SettingsApplied"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "412":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "422":
          $ref: "#/components/responses/Refused"
        "428":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/config/versions:
    get:
      summary: The versions of the settings that are kept for a roll-back
      responses:
        "200":
          description: Newest first
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/SettingsVersions"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/config/public-keys:
    get:
      summary: The public keys for which a secret of the settings must be encrypted
      responses:
        "200":
          description: One for each member, except the witness
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/PublicKeys"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/parked:
    get:
      summary: All that was refused for good and is kept for a person
      responses:
        "200":
          description: Newest first, without what was refused
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ParkedList"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/parked/{pipeline}/{key}:
    get:
      summary: One parked entry with what was refused
      description: The slash in a pipeline's name stands in the address as it is, as in /api/v1/parked/alerts/default/KEY
      responses:
        "200":
          description: The entry
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ParkedPayload"
        "401":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
    delete:
      summary: Remove a parked entry, because somebody has dealt with it; nothing is sent again
      security:
        - {}
        - operatorToken: []
      responses:
        "204":
          description: Removed
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/parked/{pipeline}/{key}/retry:
    post:
      summary: Have the leader send a parked event again, and wait for the LAM's answer
      description: >-
        Any node takes it. The alert is read from SCOM again and sent with the present Mapping; the stored event is used only where SCOM no longer
        has it. What is answered 200 has left the shelf; else it stays, and after a new refusal (409) with the new answer.
      security:
        - {}
        - operatorToken: []
      responses:
        "200":
          description: It has left the shelf
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ParkedRetried"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "409":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/outbox:
    get:
      summary: Accepted close requests that SCOM has not answered yet, and the newest that it has
      responses:
        "200":
          description: The oldest first
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/OutboxList"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/parked-requests:
    get:
      summary: Close requests that SCOM has refused for good
      responses:
        "200":
          description: Newest first
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ParkedRequestList"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/parked-requests/{id}:
    delete:
      summary: Remove a parked close request, because somebody has dealt with it; SCOM is not asked again
      security:
        - {}
        - operatorToken: []
      responses:
        "204":
          description: Removed
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/parked-requests/{id}/retry:
    post:
      summary: Put a parked close request back into the outbox, behind all others
      security:
        - {}
        - operatorToken: []
      responses:
        "204":
          description: It waits for SCOM again
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "429":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/members:
    get:
      summary: The nodes of the cluster, as this one sees them
      responses:
        "200":
          description: Who leads, and all members
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Members"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/compatibility:
    get:
      summary: What a program must know to run in this cluster; the node asks all members
      parameters:
        - name: release
          in: query
          description: An earlier release, such as 8674215, for the lists of what it refuses
          schema:
            type: string
      responses:
        "200":
          description: What the state and each member's files hold
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Compatibility"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/compact:
    post:
      summary: Have each member drop the log entries that earlier releases cannot read
      security:
        - {}
        - operatorToken: []
      responses:
        "200":
          description: What is stored afterwards; a member with a fault has not done it
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Compatibility"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/members/{id}:
    delete:
      summary: Drop a member that no node.json names any more
      security:
        - {}
        - operatorToken: []
      responses:
        "204":
          description: Dropped
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "409":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/maintenance:
    get:
      summary: Who leads, and who must not
      responses:
        "200":
          description: As this node knows it
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Leadership"
        "401":
          $ref: "#/components/responses/Refused"
    post:
      summary: Have a node enter or leave maintenance, in which it does not lead
      description: >-
        Where the node leads, the other one takes over first; the answer comes when it does, within 10 seconds. The node may then be
        stopped. Refused with 409 where the other node could not take over; force skips only that it does not reach SCOM or a LAM, or has another password.
      security:
        - {}
        - operatorToken: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/MaintenanceOrder"
      responses:
        "200":
          description: Who leads now, and who is in maintenance
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Leadership"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "409":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "415":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/simulate:
    post:
      summary: What other settings would do with SCOM's alerts, without sending or changing anything
      description: >-
        The body is the text of the settings, as for PUT /api/v1/config. Any node takes it; the leader asks SCOM once, within 30 seconds. One trial at a time.
        With list=true the answer has up to 1,000 alerts; with alert=ID only that one is tried, and the answer has its event before and after.
      security:
        - {}
        - operatorToken: []
      requestBody:
        required: true
        content:
          application/json: {}
      responses:
        "200":
          description: How many alerts would be sent and held back, and what would change
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Simulation"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /history:
    get:
      summary: How the last 24 hours and 7 days went, as a page for people
      description: >-
        With format=csv it is a table of 32 days with a row for each minute. With as=part it is the part of the status page that shows it, in the time zone
        that zone and offset name.
      responses:
        "200":
          description: HTML that needs no JavaScript, or CSV
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/history:
    get:
      summary: How the last 24 hours and 7 days went
      description: Any node answers, from its own history and its copies of the others'. It is made once a minute.
      responses:
        "200":
          description: Spans, quarters of an hour, faults, and what became of the last hour's changes
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/History"
        "401":
          $ref: "#/components/responses/Refused"
  /alerts:
    get:
      summary: The Alerts page, with the latest alerts or a search with the parameters of /api/v1/trace
      responses:
        "200":
          description: Each alert with its outcome at each destination
          content:
            text/html: {}
        "400":
          description: The page says what is wrong with what was typed
        "401":
          $ref: "#/components/responses/Refused"
        "404":
          description: The page says which node keeps a record
        "429":
          description: Two searches are already running
  /api/v1/trace:
    get:
      summary: Find alerts, with their outcome at each destination
      description: >-
        Any node answers from its own disk, a witness by asking another one. Texts are for people, with code between backticks.
        Parameters are q (parts of a host, a name or an id, and a time such as 02:10), from, to, what (held, waiting, parked, late, delivered, quiet),
        and zone with offset, the reader's time zone and its minutes east of UTC. A zone such as Europe/Berlin follows daylight saving and
        needs no offset. With what, allDestinations=true also returns the other destinations of each alert. At most 20 alerts are returned.
      responses:
        "200":
          description: The alerts that were found, and what became of each
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Trace"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "429":
          $ref: "#/components/responses/Refused"
  /api/v1/alerts/{id}/send:
    post:
      summary: Send an alert now, whatever the Filter says
      description: >-
        Any node takes it. The cluster keeps the order until the alert is sent or refused for good, also through a change of leaders. The answer comes when that
        is done, or after 20 seconds.
      parameters:
        - $ref: "#/components/parameters/alertId"
        - $ref: "#/components/parameters/destination"
      security:
        - {}
        - operatorToken: []
      responses:
        "200":
          description: How it ended, or that it is not done yet
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Sent"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "422":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/try:
    post:
      summary: Have a LAM or SCOM that is away tried now, in place of at the end of the pause
      description: >-
        Any node takes it; the leader tries, and the answer comes when that has ended, within 40 seconds. At most once in 5 seconds (429).
        When it is tried again by itself is in the status under nextTries.
      security:
        - {}
        - operatorToken: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/TryOrder"
      responses:
        "200":
          description: How it ended, also where it was in vain
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Tried"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "409":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "415":
          $ref: "#/components/responses/Refused"
        "429":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/transfer:
    post:
      summary: Have another node lead
      description: The answer comes when it does, within 10 seconds.
      security:
        - {}
        - operatorToken: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/TransferOrder"
      responses:
        "200":
          description: Who leads now
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Leadership"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "409":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "415":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/takeover:
    post:
      summary: Have this node lead although the nodes that it needs for that are gone
      description: >-
        The answer comes when it leads, within 20 seconds. Refused with 409 where the cluster has a leader, also with force; and where
        something may be lost, without force. What may be lost is in the status under takeover.
      security:
        - {}
        - operatorToken: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/TakeoverOrder"
      responses:
        "200":
          description: This node leads
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Leadership"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "409":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "415":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/loglevel:
    get:
      summary: How much this node logs
      responses:
        "200":
          description: The level
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/LogLevel"
        "401":
          $ref: "#/components/responses/Refused"
    put:
      summary: Have this node log more or less, until its next start; what is changed by people is logged whatever the level
      security:
        - {}
        - operatorToken: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/LogLevel"
      responses:
        "200":
          description: The level now
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/LogLevel"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "415":
          $ref: "#/components/responses/Refused"
    post:
      summary: Have this node log more or less, until its next start; what is changed by people is logged whatever the level
      security:
        - {}
        - operatorToken: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/LogLevel"
      responses:
        "200":
          description: The level now
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/LogLevel"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "415":
          $ref: "#/components/responses/Refused"
  /api/v1/cursors:
    get:
      summary: How far each pipeline has delivered, and how far back that may be put
      security:
        - {}
        - readToken: []
      parameters:
        - name: to
          in: query
          description: Count what a rewind to this time would send again
          schema:
            type: string
            format: date-time
      responses:
        "200":
          description: The pipelines that the settings want
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/CursorList"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
  /api/v1/cursors/rewind:
    post:
      summary: Have a pipeline deliver again what SCOM shows from a time on
      description: >-
        At most seven days back, and never forward. What was sent since then is sent again; Moogsoft folds it by its signature.
        Any node takes it.
      security:
        - {}
        - operatorToken: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/RewindOrder"
      responses:
        "200":
          description: The cursor has been put back
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Rewound"
        "400":
          $ref: "#/components/responses/Refused"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "404":
          $ref: "#/components/responses/Refused"
        "413":
          $ref: "#/components/responses/Refused"
        "415":
          $ref: "#/components/responses/Refused"
        "422":
          $ref: "#/components/responses/Refused"
        "503":
          $ref: "#/components/responses/Refused"
  /api/v1/reconcile/confirm:
    post:
      summary: Say that alerts which SCOM does not show any more are really gone; the next reconcile closes them in Moogsoft
      security:
        - {}
        - operatorToken: []
      responses:
        "200":
          description: How many were held back for that word
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Vanished"
        "401":
          $ref: "#/components/responses/Refused"
        "403":
          $ref: "#/components/responses/Refused"
        "409":
          $ref: "#/components/responses/Refused"
components:
  securitySchemes:
    readToken:
      type: http
      scheme: bearer
      description: The content of ReadTokenFile, if one is configured. Also taken as the password of Basic. The operator token is taken in its place.
    operatorToken:
      type: http
      scheme: bearer
      description: >-
        The content of OperatorTokenFile. Where none is configured, changes are taken from the node's own machine only, under one
        of its own names, and not through a proxy.
    callbackToken:
      type: http
      scheme: bearer
      description: The content of CallbackTokenFile, if one is configured
    callbackPassword:
      type: http
      scheme: basic
      description: The same as the password, with any name
  parameters:
    wait:
      name: wait
      in: query
      description: How long to wait for SCOM's verdict, such as 5s, at most 30s; without it the answer is queued
      schema:
        type: string
    idempotencyKey:
      name: Idempotency-Key
      in: header
      description: At most 128 bytes; a request with the key of an earlier one stands for that one
      schema:
        type: string
    act:
      name: act
      in: path
      required: true
      schema:
        type: string
        enum: [try, send, transfer, retry-request, remove-request, retry-alert, remove-alert, rewind]
    alertId:
      name: id
      in: path
      required: true
      description: The alert's id in SCOM
      schema:
        type: string
    destination:
      name: destination
      in: query
      description: Its name; may be left out if there is only one
      schema:
        type: string
    formNode:
      name: node
      in: query
      description: Fills in the form
      schema:
        type: string
    formAction:
      name: action
      in: query
      description: Fills in the form; enter or leave
      schema:
        type: string
    version:
      name: version
      in: query
      description: One of the versions that are kept; without it the one in use
      schema:
        type: integer
    ifMatch:
      name: If-Match
      in: header
      required: true
      description: The version that was changed, in quotes as in ETag; 0 if there is none yet
      schema:
        type: string
    from:
      name: from
      in: query
      description: The version whose text was taken, if that is not the one in use; its hidden secrets are kept
      schema:
        type: integer
  responses:
    Refused:
      description: What was wrong, and what to do
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Error"
    NotTaken:
      description: Not accepted; what was wrong, and what to do. 429 and 503 say in Retry-After when to come again.
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/CloseAnswer"
  schemas:
    CursorList:
      type: object
      required: [cursors]
      properties:
        cursors:
          type: array
          items:
            $ref: "#/components/schemas/Cursor"
    Cursor:
      type: object
      required: [pipeline, cursor, earliest, rewinds, remembered, again]
      properties:
        pipeline:
          type: string
        cursor:
          type: string
          format: date-time
          description: SCOM's time up to which all was delivered
        earliest:
          type: string
          format: date-time
          description: How far back it may be put
        rewinds:
          type: integer
          description: How often it was put back
        remembered:
          type: integer
          description: Alerts of which it is known what was sent
        again:
          type: integer
          description: >-
            Of these, how many were sent with a state from the time in the query on, and would be sent again. Closed ones that were
            forgotten already come on top of them. 0 without a time
    Simulation:
      type: object
      required: [tried, open, hours, more, destinations]
      properties:
        tried:
          type: integer
        open:
          type: integer
        hours:
          type: integer
        more:
          type: boolean
        destinations:
          type: array
          items:
            $ref: "#/components/schemas/SimulatedDestination"
        events:
          $ref: "#/components/schemas/SimulatedEvents"
    SimulatedEvents:
      type: object
      description: The same for SCOM's events, if the other settings read them
      required: [tried, more, fault, destinations]
      properties:
        tried:
          type: integer
        more:
          type: boolean
        fault:
          type: string
          description: Why they could not be tried; empty if they were
        destinations:
          type: array
          items:
            $ref: "#/components/schemas/SimulatedDestination"
    SimulatedDestination:
      type: object
      required: [name, sentNow, sentThen, held, freed, reasons, fields, warnings, alerts, moreAlerts]
      properties:
        name:
          type: string
        sentNow:
          type: integer
        sentThen:
          type: integer
        held:
          type: integer
        freed:
          type: integer
        holdSeconds:
          type: number
        spared:
          type: integer
          description: How many of sentThen were closed within holdSeconds, and would not have been sent.
        reasons:
          type: array
          items:
            $ref: "#/components/schemas/SimulatedReason"
        fields:
          type: array
          items:
            $ref: "#/components/schemas/SimulatedField"
        warnings:
          type: array
          items:
            type: string
        alerts:
          type: array
          description: Only with list or alert; those first that are treated in another way
          items:
            $ref: "#/components/schemas/SimulatedAlert"
        moreAlerts:
          type: integer
          description: That are not listed
    SimulatedAlert:
      type: object
      required: [alert, name, host, severity, sentNow, sentThen, part]
      properties:
        alert:
          type: string
        name:
          type: string
        host:
          type: string
        severity:
          type: string
        sentNow:
          type: boolean
        sentThen:
          type: boolean
        part:
          type: string
          description: Of the Filter that holds it back
        eventNow:
          type: string
          description: As JSON, also of an alert that is held back; only with alert
        eventThen:
          type: string
          description: With the other settings
    SimulatedReason:
      type: object
      required: [part, count, name, host]
      properties:
        part:
          type: string
        count:
          type: integer
        name:
          type: string
        host:
          type: string
    SimulatedField:
      type: object
      required: [field, count, now, then]
      properties:
        field:
          type: string
        count:
          type: integer
        now:
          type: string
        then:
          type: string
    Trace:
      type: object
      required: [query, summary, now, alerts, more, searched]
      properties:
        query:
          type: string
        summary:
          type: string
        now:
          type: string
        alerts:
          type: array
          items:
            $ref: "#/components/schemas/TracedAlert"
        more:
          type: integer
        searched:
          type: string
        since:
          type: string
          format: date-time
    TracedAlert:
      type: object
      required: [alert, pipeline, fate, word, name, host, about, answer, why, do, steps, delivery, latestDelivery]
      properties:
        alert:
          type: string
        pipeline:
          type: string
        fate:
          type: string
        word:
          type: string
        name:
          type: string
        host:
          type: string
        severity:
          type: string
        about:
          type: string
        answer:
          type: string
        why:
          type: string
        do:
          type: string
        settings:
          type: integer
        steps:
          type: array
          items:
            $ref: "#/components/schemas/TracedStep"
        delivery:
          type: string
          description: >-
            Whether the destination has accepted any version of the alert. It is delivered (the receipt is recorded), not_delivered (no
            receipt, no unanswered request and no gap in the record) or unconfirmed (no receipt, but it may have arrived).
        delivered:
          $ref: "#/components/schemas/TracedVersion"
        latest:
          $ref: "#/components/schemas/TracedVersion"
        latestDelivery:
          type: string
          description: As delivery, for the version in latest
        removed:
          type: boolean
          description: The destination is no longer in the settings
    TracedVersion:
      type: object
      description: One state of an alert. delivered is the newest with a receipt, latest the newest that is known.
      required: [lastModified, state]
      properties:
        lastModified:
          type: string
          format: date-time
        state:
          type: integer
    TracedStep:
      type: object
      required: [at, clock, text]
      properties:
        at:
          type: string
          format: date-time
        clock:
          type: string
        text:
          type: string
    TryOrder:
      type: object
      required: [what]
      properties:
        what:
          type: string
          enum: [lam, scom]
        unlocked:
          type: boolean
          description: >-
            The operator's word that the account whose log-on SCOM refuses was unlocked, or its password put right in the directory. Without it
            a refused log-on is not tried (409), since one too many locks the account.
    History:
      type: object
      required: [time, spans, slots, faults, hour]
      properties:
        time:
          type: string
          format: date-time
        since:
          type: string
          format: date-time
          description: The beginning of the history
        spans:
          type: array
          description: They follow each other without a gap, for 8 days or since the beginning
          items:
            $ref: "#/components/schemas/HistorySpan"
        slots:
          type: array
          description: The last 24 hours in quarters of an hour
          items:
            $ref: "#/components/schemas/HistorySlot"
        fineSlots:
          type: array
          description: The whole history in shorter intervals, during its first 16 hours
          items:
            $ref: "#/components/schemas/HistorySlot"
        fineMinutes:
          type: integer
          description: The length of each of fineSlots
        faults:
          type: array
          description: Those that stopped delivery first, the newest first
          items:
            $ref: "#/components/schemas/HistoryFault"
        hour:
          $ref: "#/components/schemas/HistoryHour"
    HistorySpan:
      type: object
      required: [from, to, level, leaders]
      properties:
        from:
          type: string
          format: date-time
        to:
          type: string
          format: date-time
        level:
          type: string
          enum: [ok, degraded, stopped, none]
        leaders:
          type: array
          items:
            type: string
    HistorySlot:
      type: object
      required: [from, level, delivered, heldBack, late, delaySeconds, settings]
      properties:
        from:
          type: string
          format: date-time
        level:
          type: string
          enum: [ok, degraded, stopped, none]
          description: The worst in it
        delivered:
          type: integer
        heldBack:
          type: integer
        late:
          type: integer
          description: Delivered more than a minute after their time
        delaySeconds:
          type: number
          description: The longest
        settings:
          type: integer
          description: Their version, or 0
    HistoryFault:
      type: object
      required: [from, to, level, seconds, why, late, delaySeconds, now, caughtUp]
      properties:
        from:
          type: string
          format: date-time
        to:
          type: string
          format: date-time
        level:
          type: string
          enum: [degraded, stopped, none]
        seconds:
          type: integer
          description: In which it was so
        why:
          type: string
        late:
          type: integer
          description: Alerts that came late by it
        delaySeconds:
          type: number
        now:
          type: boolean
          description: It is still so
        caughtUp:
          type: boolean
          description: All that SCOM showed from this time is delivered
        causes:
          type: array
          description: Each cause once, in the order of their appearance
          items:
            $ref: "#/components/schemas/HistoryCause"
    HistoryCause:
      type: object
      required: [from, why]
      properties:
        from:
          type: string
          format: date-time
        why:
          type: string
    HistoryHour:
      type: object
      description: What became of the changes of the last hour; read is the sum
      required: [known, more, read, delivered, heldBack, nothingNew, parked, waiting, late, to, by, quiet, changes]
      properties:
        known:
          type: boolean
          description: The node that answers keeps a record
        more:
          type: boolean
          description: There were more than could be counted
        read:
          type: integer
        delivered:
          type: integer
        heldBack:
          type: integer
        nothingNew:
          type: integer
        parked:
          type: integer
        waiting:
          type: integer
        late:
          type: integer
          description: Of those delivered
        to:
          type: array
          description: Who took them
          items:
            $ref: "#/components/schemas/HistoryCount"
        by:
          type: array
          description: Parts of the Filter that held them back
          items:
            $ref: "#/components/schemas/HistoryCount"
        quiet:
          type: array
          description: Why there was nothing new
          items:
            $ref: "#/components/schemas/HistoryCount"
        changes:
          type: integer
          description: Changes read from SCOM, each counted once; the other numbers count a change once for each destination
        medianDelaySeconds:
          type: number
          description: From the change in SCOM to its delivery; absent if no new change was delivered
    HistoryCount:
      type: object
      required: [what, count]
      properties:
        what:
          type: string
        count:
          type: integer
    Sent:
      type: object
      required: [alert, destination, status, text]
      properties:
        alert:
          type: string
          description: Its id in SCOM
        destination:
          type: string
        status:
          type: string
          enum: [delivered, parked, waiting]
          description: What waits is kept by the cluster, and the leader carries it out
        text:
          type: string
          description: That in a sentence
    Tried:
      type: object
      required: [works, text]
      properties:
        works:
          type: boolean
          description: It answers as it should
        text:
          type: string
          description: That in a sentence, or why it does not and when it is tried again
    NextTry:
      type: object
      required: [what, name, pipeline, why, try, watched, account, logOn]
      properties:
        what:
          type: string
          enum: [lam, scom]
        name:
          type: string
          description: Of the LAM or the web console
        pipeline:
          type: string
        at:
          type: string
          format: date-time
          description: When it is tried again by itself; not there while it is being tried
        since:
          type: string
          format: date-time
          description: Since when it has taken nothing; only of a LAM or another destination
        why:
          type: string
          description: So, in a few words
        try:
          type: integer
          description: How many tries there were in a row, with that one
        watched:
          type: boolean
          description: Its port is watched, and it is tried at once when that answers again
        account:
          type: string
          description: Whose log-on SCOM refuses; at is when the next one is. Empty where none is refused
        logOn:
          type: integer
          description: The number that this log-on has with the same password; many directories lock an account after 5
    HeldAlert:
      type: object
      required: [alert, name, host, severity]
      properties:
        alert:
          type: string
          description: Its id in SCOM
        name:
          type: string
        host:
          type: string
        severity:
          type: string
    Filtered:
      type: object
      required: [passed, held]
      description: >-
        Alerts that were never sent before, by what the settings' Filter says of them, each once. Zero where there is no Filter, and where nobody
        knows.
      properties:
        since:
          type: string
          format: date-time
          description: When the counting began
        passed:
          type: integer
        held:
          type: integer
          description: Held back
    SetAside:
      type: object
      required: [count, oldest]
      properties:
        count:
          type: integer
        oldest:
          type: array
          items:
            $ref: "#/components/schemas/RefusedAlert"
          description: At most 20, the oldest first
    RefusedAlert:
      type: object
      required: [pipeline, alert, name, host, since, reason, do, lam, httpStatus, answer]
      properties:
        pipeline:
          type: string
        alert:
          type: string
          description: Its id in SCOM
        name:
          type: string
        host:
          type: string
        since:
          type: string
          format: date-time
        lam:
          type: string
        httpStatus:
          type: integer
          description: 0 where there was no answer
        answer:
          type: string
        reason:
          type: string
          description: Who refuses it, in a sentence
        do:
          type: string
          description: What to do about it; may be empty
    RewindOrder:
      type: object
      required: [to]
      properties:
        pipeline:
          type: string
          description: Not needed where there is only one
        to:
          type: string
          format: date-time
    Rewound:
      type: object
      required: [pipeline, from, to, again]
      properties:
        pipeline:
          type: string
        from:
          type: string
          format: date-time
          description: The cursor before
        to:
          type: string
          format: date-time
        again:
          type: integer
          description: As in Cursor
    CloseAnswer:
      type: object
      required: [success]
      properties:
        success:
          type: boolean
        id:
          type: string
          description: The alert's, as SCOM writes it
        status:
          type: string
          enum: [queued, closed, already_closed, done, already_done, refused]
          description: done and already_done where something else than closing was asked for
        reason:
          type: string
          description: >-
            SCOM's own words with refused; with already_closed only where SCOM does not know the alert: it never had it, hides it from
            the connector's account, or has removed it since it was closed
        request:
          type: string
          description: Names the request in /api/v1/outbox
        ignored:
          type: array
          items:
            type: string
          description: Keys of the body that mean nothing here, at most 10, such as a mistyped ticketId; what the original's moobot sends is not named
        addresses:
          type: array
          items:
            type: string
          description: With 421, the addresses of all nodes of this connector
        error:
          type: string
        hint:
          type: string
    OutboxList:
      type: object
      required: [pending, error, entries, settled]
      properties:
        pending:
          type: integer
        oldest:
          type: string
          format: date-time
        error:
          type: string
          description: Why nothing moves; empty while it does
        entries:
          type: array
          items:
            $ref: "#/components/schemas/OutboxEntry"
          description: Oldest first, at most 1000
        settled:
          type: array
          items:
            $ref: "#/components/schemas/SettledEntry"
          description: Newest first, at most 100
    OutboxEntry:
      type: object
      required: [id, alert, state, from, node, at, stands]
      properties:
        id:
          type: string
        alert:
          type: string
        state:
          type: integer
          description: The resolution state asked for; -1 leaves it as it is
        comment:
          type: string
        fields:
          type: object
          additionalProperties:
            type: string
        from:
          type: string
          description: Who asked, and from where
        node:
          type: string
          description: That accepted it
        at:
          type: string
          format: date-time
        stands:
          type: string
          description: Where it stands, in words
    SettledEntry:
      type: object
      required: [id, alert, state, from, status, asked, at]
      properties:
        id:
          type: string
        alert:
          type: string
        state:
          type: integer
          description: The resolution state asked for; -1 left it as it was
        fields:
          type: object
          additionalProperties:
            type: string
        from:
          type: string
        status:
          type: string
          enum: [closed, already_closed, done, already_done, refused]
          description: done and already_done where something else than closing was asked for
        reason:
          type: string
          description: As in CloseAnswer
        asked:
          type: string
          format: date-time
        at:
          type: string
          format: date-time
    ParkedRequestList:
      type: object
      required: [count, requests]
      properties:
        count:
          type: integer
        requests:
          type: array
          items:
            $ref: "#/components/schemas/ParkedRequest"
    ParkedRequest:
      type: object
      required: [id, alert, state, from, node, at, stands, reason, parkedAt]
      properties:
        id:
          type: string
        alert:
          type: string
        state:
          type: integer
          description: The resolution state asked for; -1 leaves it as it is
        comment:
          type: string
        fields:
          type: object
          additionalProperties:
            type: string
        from:
          type: string
          description: Who asked, and from where
        node:
          type: string
          description: That accepted it
        at:
          type: string
          format: date-time
        stands:
          type: string
        reason:
          type: string
          description: SCOM's own words
        parkedAt:
          type: string
          format: date-time
    Status:
      type: object
      required: [node, role, version, logLevel, cluster, time, leader, term, epoch, token, verdict, totals, pipelines, scom, lams, nextTries, members, outbox, parked, setAside, heldBack, parkedRequests, maintenance, config, leaderChanges, takeover, notes, archives, warnings, store, certificates]
      properties:
        node:
          type: string
        role:
          type: string
        version:
          type: string
        logLevel:
          type: string
          description: How much this node logs, OFF, FATAL, ERROR, WARN, INFO, DEBUG or ALL
        cluster:
          type: string
          description: Name of the connector, that is ConnectorName, else the management group, else the Primary's NodeID
        clusterId:
          type: string
          description: Made with the cluster, and its own; not there while the node belongs to none
        time:
          type: string
          format: date-time
        leader:
          type: string
          description: NodeID; empty while none is known
        term:
          type: integer
        epoch:
          type: integer
        token:
          type: string
          description: That term's name in the log, such as 1.primary.16 for term 16 of epoch 1, which primary began; empty while nobody has led yet
        verdict:
          $ref: "#/components/schemas/Verdict"
        totals:
          $ref: "#/components/schemas/Totals"
        pipelines:
          type: array
          items:
            $ref: "#/components/schemas/Pipeline"
        scom:
          type: array
          items:
            $ref: "#/components/schemas/Console"
        lams:
          type: array
          items:
            $ref: "#/components/schemas/LAM"
        nextTries:
          type: array
          items:
            $ref: "#/components/schemas/NextTry"
          description: The servers that are away and hold delivery up, and when each is tried again
        members:
          type: array
          items:
            $ref: "#/components/schemas/Member"
        outbox:
          $ref: "#/components/schemas/OutboxList"
        parked:
          $ref: "#/components/schemas/Parked"
        setAside:
          $ref: "#/components/schemas/SetAside"
          description: Alerts that a LAM refuses and that are not parked yet
        heldBack:
          type: array
          items:
            $ref: "#/components/schemas/HeldAlert"
          description: Some of the alerts that the Filter holds back, the newest first; each pipeline counts them
        parkedRequests:
          $ref: "#/components/schemas/ParkedRequestList"
        maintenance:
          type: array
          items:
            type: string
        config:
          $ref: "#/components/schemas/ConfigState"
        leaderChanges:
          type: array
          items:
            $ref: "#/components/schemas/Change"
          description: Newest first
        takeover:
          $ref: "#/components/schemas/Takeover"
        etcd:
          $ref: "#/components/schemas/Etcd"
        notes:
          type: array
          items:
            $ref: "#/components/schemas/Note"
          description: What was merged from a node that had gone on alone, newest first
        archives:
          type: array
          items:
            $ref: "#/components/schemas/Archive"
          description: Copies of the state that this node has put aside, newest first
        warnings:
          type: array
          items:
            type: string
          description: Facts to mend some day; they stop nothing
        store:
          $ref: "#/components/schemas/Store"
        certificates:
          type: array
          items:
            $ref: "#/components/schemas/Certificate"
          description: Those that this node works with and the authorities behind them, the first to end first
    Store:
      type: object
      required: [fault, writeMs, freeBytes]
      properties:
        fault:
          type: string
          description: Why the disk under DataDir was given up; empty while it works
        writeMs:
          type: number
          description: How long the last write took
        freeBytes:
          type: integer
          description: What may still be written there; -1 if that cannot be told
    Certificate:
      type: object
      required: [name, fault]
      properties:
        name:
          type: string
          description: The setting that names the file, and the file
        ends:
          type: string
          format: date-time
        fault:
          type: string
          description: Why it cannot be used; empty if it can
    Verdict:
      type: object
      required: [level, text, do]
      properties:
        level:
          type: string
          enum: [ok, degraded, stopped]
          description: ok, degraded or stopped
        text:
          type: string
          description: The state of affairs in one sentence
        do:
          type: string
          description: What to do; empty when there is nothing to do
        since:
          type: string
          format: date-time
        headline:
          type: string
          description: The state in a few words
        explanation:
          type: string
          description: The text without the level and the time
        cause:
          type: string
          description: The name of the cause, as listed on the Help page. More causes may be added
        impasse:
          type: string
          description: The kind of state while this node knows no leader that delivers, such as leader-lost or etcd-full. More kinds may be added
    Totals:
      type: object
      required: [processed, events, parked]
      properties:
        processed:
          type: integer
          description: Alert versions and events that a LAM accepted, over all destinations; survives restarts and leader changes
        events:
          type: integer
          description: How many of those were SCOM's events
        parked:
          type: integer
          description: Ever parked
    Pipeline:
      type: object
      required: [name, lagSeconds, lagKnown, sent, parked, remembered, phase, lastError, flow, filter, latenessSeconds]
      properties:
        name:
          type: string
        cursor:
          type: string
          format: date-time
          description: SCOM's time up to which all was delivered
        latenessSeconds:
          type: number
          description: The longest time from a change to SCOM showing it that the present term has seen, without the time in which nobody asked
        lagSeconds:
          type: number
          description: Age of the oldest undelivered alert
        lagKnown:
          type: boolean
          description: Where false, lagSeconds says nothing, since SCOM was never read to its end yet or another node leads
        sent:
          type: integer
        parked:
          type: integer
        remembered:
          type: integer
          description: Alert ids in the delivered map
        lastPoll:
          type: string
          format: date-time
          description: SCOM's last completely read answer that the answering node knows of, under this leader or one before; absent, it knows of none
        lastSent:
          type: string
          format: date-time
          description: When a LAM last accepted events, as far as the answering node knows, under this leader or one before
        phase:
          type: string
          description: What it is doing, in words; empty on a node that does not lead
        progress:
          type: string
        lastError:
          type: string
        flow:
          $ref: "#/components/schemas/Flow"
        filter:
          $ref: "#/components/schemas/Filtered"
    Flow:
      type: object
      description: What has gone through a pipeline since it began, step by step, which is with its leader's term, or when its settings, secrets or cursor changed last
      required: [ratesKnown, polls, read, sent, accepted, waiting, moreWaiting]
      properties:
        since:
          type: string
          format: date-time
          description: When it began
        ratesKnown:
          type: boolean
          description: Else perMinute says nothing, since it began just now
        polls:
          $ref: "#/components/schemas/Step"
        read:
          $ref: "#/components/schemas/Step"
        sent:
          $ref: "#/components/schemas/Step"
        accepted:
          $ref: "#/components/schemas/Step"
        waiting:
          type: integer
          description: Read and not yet accepted
        moreWaiting:
          type: boolean
          description: SCOM is not being read up to the present, so that more may wait there
    Step:
      type: object
      required: [count, perMinute]
      properties:
        count:
          type: integer
        perMinute:
          type: number
          description: Over the last minute
    Console:
      type: object
      required: [name, url, priority, inUse, state, latencyMs, lastError]
      properties:
        name:
          type: string
        url:
          type: string
        priority:
          type: integer
        inUse:
          type: boolean
        state:
          type: string
          description: ok, failing, unknown, or reachable (it failed, another one is in use, and this one can be connected to again)
        lastOk:
          type: string
          format: date-time
          description: Its last good answer that the answering node knows of, under this leader or one before; absent, it knows of none
        latencyMs:
          type: number
        lastError:
          type: string
        brief:
          type: string
          description: lastError in a few words that follow the name
        do:
          type: string
          description: what to do about lastError
        lastFailed:
          type: string
          format: date-time
        cause:
          type: string
          description: The cause of lastError in a few constant words, for programs
        warning:
          type: string
        lastTry:
          type: string
          format: date-time
          description: When it was asked or probed last, whatever came of it
        nextTry:
          type: string
          format: date-time
          description: When it is probed again, if that is set
        features:
          $ref: "#/components/schemas/ConsoleFeatures"
    ConsoleFeatures:
      type: object
      description: What this console has that not every SCOM has, since the answering node's last log-on there; absent before it.
      required: [version, role, group, csrf, alertColumns, managementGroup, alertDetails, resetMonitorByAlertId, utcColumns, dateForm, times]
      properties:
        logOn:
          type: string
          format: date-time
        version:
          type: string
          description: SCOM's version as far as it shows, in words
        role:
          type: string
          description: what SCOM calls the account's role; empty where it does not say
        group:
          type: string
          description: its management group; empty where it does not tell
        csrf:
          type: string
          description: yes, no or unknown, as the next five
        alertColumns:
          type: string
        managementGroup:
          type: string
        alertDetails:
          type: string
        resetMonitorByAlertId:
          type: string
        utcColumns:
          type: string
        dateForm:
          type: string
          description: how dates are written in queries, iso or space
        times:
          type: string
          description: what shows that the times in rows are UTC
    LAM:
      type: object
      required: [name, url, destination, type, inUse, state, latencyMs, lastError]
      properties:
        name:
          type: string
        url:
          type: string
        destination:
          type: string
        type:
          type: string
          description: what kind of destination it is; lam, or the Type in the settings' Destinations
        inUse:
          type: boolean
        state:
          type: string
          description: ok, failing, unknown, or reachable (it failed, another one is in use, and this one can be connected to again)
        lastOk:
          type: string
          format: date-time
          description: Its last good answer that the answering node knows of, under this leader or one before; absent, it knows of none
        latencyMs:
          type: number
        lastError:
          type: string
        brief:
          type: string
          description: lastError in a few words that follow the name
        do:
          type: string
          description: what to do about it, where that is known
        lastFailed:
          type: string
          format: date-time
        warning:
          type: string
    Member:
      type: object
      required: [node, role, url, voter, leader, version, maintenance, sticky, behind, fault, slow]
      properties:
        node:
          type: string
        role:
          type: string
        url:
          type: string
        voter:
          type: boolean
          description: It has a vote; with Coordination etcd, it is in contact with the etcd and could lead
        part:
          type: string
          description: Only with Coordination etcd, in its own words
        leader:
          type: boolean
        lastContact:
          type: string
          format: date-time
        version:
          type: string
        maintenance:
          type: boolean
          description: It must not lead
        sticky:
          type: boolean
          description: Its maintenance is ended by nobody but an operator
        behind:
          type: integer
          description: Log entries that it has not applied and the answering node has
        fault:
          type: string
          description: Why it is out of contact; empty while it is in contact
        slow:
          type: string
          description: That its machine is too slow for the cluster's Timing, as a clause that follows "its machine"; empty, nothing is known of it
        notReady:
          type: string
          description: Why a planned handover to it is refused unless forced, which is that its password for SCOM differs from the leader's, or that it cannot decrypt a secret
    Etcd:
      type: object
      description: Only with Coordination etcd
      required: [prefix, leaseSeconds, leaseLeftSeconds, endpoints]
      properties:
        prefix:
          type: string
        leaseSeconds:
          type: number
          description: After so long without renewal the leadership is free
        leaseLeftSeconds:
          type: number
          description: Until the answering node, which leads, stops unless it renews; 0 on any other node
        endpoints:
          type: array
          items:
            $ref: "#/components/schemas/EtcdEndpoint"
    EtcdEndpoint:
      type: object
      required: [url, fault, alarm, version, leader, sizeBytes, latencyMs]
      properties:
        url:
          type: string
        fault:
          type: string
          description: Why it cannot be used, and what to do; empty while it works
        alarm:
          type: string
          description: What etcd itself complains about
        version:
          type: string
        leader:
          type: boolean
          description: Of that etcd
        sizeBytes:
          type: integer
        latencyMs:
          type: number
    Takeover:
      type: object
      required: [possible, refusal, warnings]
      properties:
        possible:
          type: boolean
          description: Whether the answering node could be made leader by force
        refusal:
          type: string
          description: Why not
        lastHeard:
          type: string
          format: date-time
          description: When this node last heard of a leader; its copy of the state is as old as that
        warnings:
          type: array
          items:
            type: string
          description: What may be lost, and what a takeover is refused for without force
        at:
          type: string
          format: date-time
          description: When it takes over by itself if nothing changes
    Note:
      type: object
      required: [at, node, text]
      properties:
        at:
          type: string
          format: date-time
        node:
          type: string
        text:
          type: string
    Archive:
      type: object
      required: [name, at, epoch]
      properties:
        name:
          type: string
          description: Of the file or folder in the node's DataDir
        at:
          type: string
          format: date-time
        epoch:
          type: integer
    Members:
      type: object
      required: [leader, members]
      properties:
        leader:
          type: string
          description: NodeID; empty while none is known
        members:
          type: array
          items:
            $ref: "#/components/schemas/Member"
    Compatibility:
      type: object
      required: [snapshot, orders, refused, members]
      properties:
        snapshot:
          type: integer
          description: The format that the present state needs
        orders:
          type: integer
          description: Alerts that were ordered to be sent, and wait
        refused:
          type: array
          items:
            type: string
          description: What the release cannot use of the settings in use, each with its cure
        members:
          type: array
          items:
            $ref: "#/components/schemas/MemberStore"
    MemberStore:
      type: object
      required: [node, command, snapshot, refused, fault]
      properties:
        node:
          type: string
        command:
          type: integer
          description: The highest kind of command in its log; 0 without any
        snapshot:
          type: integer
          description: The format of its newest snapshot; 0 without any
        refused:
          type: array
          items:
            type: string
          description: What the release cannot use of its node.json
        fault:
          type: string
          description: Why nothing is known of it; empty if it has answered
    Leadership:
      type: object
      required: [leader, maintenance]
      properties:
        leader:
          type: string
          description: NodeID; empty while none is known
        maintenance:
          type: array
          items:
            type: string
          description: Nodes that must not lead
    MaintenanceOrder:
      type: object
      required: [action]
      properties:
        node:
          type: string
          description: NodeID; without it the node that is asked
        action:
          type: string
          enum: [enter, leave]
        force:
          type: boolean
          description: Also when the other node does not reach SCOM or a LAM, or has another password
        sticky:
          type: boolean
          description: To enter; a restart does not end it
    TransferOrder:
      type: object
      properties:
        to:
          type: string
          description: NodeID; without it the one other node that can lead
        force:
          type: boolean
          description: Also when that node does not reach SCOM or a LAM, or has another password
    LogLevel:
      type: object
      required: [level]
      properties:
        level:
          type: string
          description: OFF, FATAL, ERROR, WARN, INFO, DEBUG or ALL
    TakeoverOrder:
      type: object
      properties:
        force:
          type: boolean
          description: Although something may be lost
    Parked:
      type: object
      required: [count, newest]
      properties:
        count:
          type: integer
        newest:
          type: array
          items:
            $ref: "#/components/schemas/ParkedEntry"
          description: At most 20, newest first
    ParkedEntry:
      type: object
      required: [key, pipeline, alert, name, host, at, reason, lam, httpStatus, answer]
      properties:
        key:
          type: string
        pipeline:
          type: string
        alert:
          type: string
          description: Its id in SCOM; empty where that could not be read
        name:
          type: string
          description: Of the alert, as far as it could be read
        host:
          type: string
          description: Likewise
        at:
          type: string
          format: date-time
        reason:
          type: string
        lam:
          type: string
        httpStatus:
          type: integer
        answer:
          type: string
    ConfigState:
      type: object
      required: [version, author, differsFromFile, versions]
      properties:
        version:
          type: integer
        author:
          type: string
        at:
          type: string
          format: date-time
        differsFromFile:
          type: boolean
        fileEdited:
          type: boolean
          description: This node's file holds an edit that is not in use. False for a file that is only an older version
        versions:
          type: array
          items:
            $ref: "#/components/schemas/SettingsVersion"
          description: Those that are kept, newest first
    Change:
      type: object
      required: [at, node, term, epoch, token, cause, reason]
      properties:
        at:
          type: string
          format: date-time
        node:
          type: string
        term:
          type: integer
        epoch:
          type: integer
        token:
          type: string
          description: That term's name in the log
        cause:
          type: string
          description: formed, elected, lost, takeover, alone, transfer, maintenance, stop, failback, work or witness
        reason:
          type: string
    Settings:
      type: object
      required: [version, author, at, text]
      properties:
        version:
          type: integer
        author:
          type: string
          description: Who put it into use, and from where
        at:
          type: string
          format: date-time
        text:
          type: string
          description: SCOMConnectorConfig.json with its comments; plain secrets read plain:(hidden)
    SettingsVersion:
      type: object
      required: [version, author, at]
      properties:
        version:
          type: integer
        author:
          type: string
        at:
          type: string
          format: date-time
    SettingsVersions:
      type: object
      required: [versions]
      properties:
        versions:
          type: array
          items:
            $ref: "#/components/schemas/SettingsVersion"
    PublicKeys:
      type: object
      required: [members]
      properties:
        members:
          type: array
          items:
            $ref: "#/components/schemas/MemberKey"
    MemberKey:
      type: object
      required: [node]
      properties:
        node:
          type: string
        publicKey:
          type: string
          description: An age recipient, which begins with age1
        fault:
          type: string
          description: Why the member has no usable key
        unanswered:
          type: string
          description: Why nothing is known. The member is out of contact, or of an earlier release
    SettingsApplied:
      type: object
      required: [version, unchecked]
      properties:
        version:
          type: integer
          description: In use now; the same as before if the text was in use already
        unchecked:
          type: array
          description: Members that were out of contact when the text was checked, so that nobody knows whether they can use it
          items:
            type: string
    ParkedList:
      type: object
      required: [count, entries]
      properties:
        count:
          type: integer
        entries:
          type: array
          items:
            $ref: "#/components/schemas/ParkedEntry"
    ParkedPayload:
      type: object
      required: [entry, payload]
      properties:
        entry:
          $ref: "#/components/schemas/ParkedEntry"
        payload:
          type: string
          description: The event, or the row of SCOM's, as it was; bytes that are not UTF-8 are replaced
    ParkedRetried:
      type: object
      required: [status, entry]
      properties:
        status:
          type: string
          enum: [delivered, overtaken]
          description: A LAM has accepted it; or a newer state of the alert was delivered meanwhile, so nothing was sent
        entry:
          $ref: "#/components/schemas/ParkedEntry"
    Vanished:
      type: object
      required: [vanished]
      properties:
        vanished:
          type: integer
          description: Alerts that were held back for that word
    Error:
      type: object
      required: [error, hint]
      properties:
        error:
          type: string
        hint:
          type: string
