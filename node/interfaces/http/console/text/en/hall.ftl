console-hall-aisles = Aisles after seats
console-hall-aisles-example = e.g. 4, 8
console-hall-angle = Rotation (°)
console-hall-asStage = Use as the stage
console-hall-band = Price band
console-hall-band-add = Add band
console-hall-band-delete = Delete band
console-hall-band-down = Move band down
console-hall-band-name = Band name
console-hall-band-new = Band { $number }
console-hall-band-up = Move band up
console-hall-bands = Price bands
console-hall-bands-hint = List the most expensive band first. You set the prices for each event.
console-hall-canvas = Hall plan. Page Down selects the next item, arrow keys move, 1 to 7 choose a tool, and Enter applies it.
console-hall-capacity = Capacity
console-hall-colour = Colour
console-hall-conflict = This hall was changed elsewhere
console-hall-conflict-copy = Save as a copy
console-hall-conflict-hint = Someone saved or deleted it after you started editing. Save your version as a separate hall, or replace theirs.
console-hall-conflict-overwrite = Replace their version
console-hall-contents = Sections and other items
console-hall-contents-more = Another { $count } can be selected on the plan.
console-hall-copy = { $name } (copy)
console-hall-corners = Corners
console-hall-corners-hint = Drag the corners on the plan, or type them as x,y pairs. Drag the middle of an edge to add one.
console-hall-count-none = No seats yet
console-hall-count-seats =
    { $count ->
        [one] { $count } seat
       *[other] { $count } seats
    }
console-hall-count-standing = { $count } standing
console-hall-count-wheelchair =
    { $count ->
        [one] { $count } wheelchair place
       *[other] { $count } wheelchair places
    }
console-hall-countsRemoved = Skip the numbers of erased seats
console-hall-crossAisles = Aisles after rows
console-hall-curve = Curve (°)
console-hall-delete = Delete { $name }
console-hall-delete-hint = Events that use this hall keep their seats. This cannot be undone.
console-hall-discard = Discard changes
console-hall-discard-hint = Everything that you have not saved will be lost.
console-hall-done = Back to the overview
console-hall-duplicate = Duplicate
console-hall-duplicate-named = Duplicate { $name }
console-hall-error-band = Another band has this name.
console-hall-error-corners = Enter at least three corners, such as 0,0 100,0 50,80.
console-hall-error-empty = Enter a name.
console-hall-error-full = A hall can have at most { $count } seats, so this change was not made.
console-hall-error-list = Enter numbers from 1 to { $max }, separated by commas.
console-hall-error-range = Enter a number from { $min } to { $max }.
console-hall-error-reserved = This name is reserved for a type of seat. Use the Seats tool to mark such seats.
console-hall-error-row = Enter a label such as { $example }.
console-hall-error-step = Use steps of { $step }.
console-hall-example = Row { $row }: { $numbers }
console-hall-export = Export for pretix
console-hall-extend = Add a seat to this row
console-hall-face = Face the stage
console-hall-finding-companion =
    { $count ->
        [1] { $name } is a companion seat, but has no wheelchair place of the same price band beside it.
       *[other] { $count } companion seats have no wheelchair place of the same price band beside them. The first is { $name }.
    }
console-hall-finding-duplicate =
    { $count ->
        [1] { $name } exists twice. Give one of the two another number.
       *[other] { $count } seats have the same name as another, such as { $name }. Change their section, first row or first seat number.
    }
console-hall-finding-name = The standing area { $name } has the same name as another section. Rename one of them.
console-hall-finding-overlap =
    { $count ->
        [1] { $name } overlaps another seat. Move or erase it.
       *[other] { $count } seats overlap others, such as { $name }. Move or erase them.
    }
console-hall-finding-show = Show on the plan
console-hall-finding-stage = The hall has no stage. Add one, so that buyers are offered the seats nearest to it first.
console-hall-findings = Check this hall
console-hall-findings-count =
    { $count ->
        [one] { $count } thing to check
       *[other] { $count } things to check
    }
console-hall-firstRow = First row
console-hall-firstSeat = First seat number
console-hall-fromBack = Label rows from the back
console-hall-grow-hint = Seats added with each row. 0.5 adds one in every second row; a negative number narrows the block.
console-hall-growLeft = Widen on the left
console-hall-growRight = Widen on the right
console-hall-height = Depth
console-hall-import = Already have a plan?
console-hall-import-hint = Import a pretix plan (JSON), a sketch (TOML) or a seat list (CSV, XLSX), then edit it here.
console-hall-import-list = Import seat list
console-hall-import-plan = Import plan
console-hall-marks = Some seats in this file seem to be marked for wheelchairs. How should they be sold?
console-hall-marks-wheelchair = As wheelchair places
console-hall-marks-ordinary = As ordinary seats
console-hall-import-warnings =
    { $count ->
        [one] The file was imported with { $count } warning
       *[other] The file was imported with { $count } warnings
    }
console-hall-imported = As imported
console-hall-imported-hint = Use the Seats tool to move, add or rename seats, or to split off a section.
console-hall-inspector = Properties
console-hall-items =
    { $count ->
        [one] { $count } item
       *[other] { $count } items
    }
console-hall-keys = Editor shortcuts
console-hall-keys-all = Select everything
console-hall-keys-apply = Apply the tool to the seat; with Shift, to its row
console-hall-keys-arrows = Move the selected items, or go from seat to seat. With Shift, move further or apply the tool on the way.
console-hall-keys-delete = Delete the selection
console-hall-keys-duplicate = Duplicate the selected items
console-hall-keys-escape = Clear the selection, or cancel a drag
console-hall-keys-next = Go to the previous or next item; with Shift, add it to the selection
console-hall-keys-nudge = Move the selected seats
console-hall-keys-save = Save
console-hall-keys-tools = Choose a tool
console-hall-keys-turn = Rotate by 15°
console-hall-keys-undo = Undo, redo
console-hall-keys-zoom = Zoom in, zoom out, show the whole hall
console-hall-kind-curve = Curved rows
console-hall-kind-imported = Imported rows
console-hall-kind-picture = Background
console-hall-kind-rows = Rows
console-hall-kind-shape = Shape
console-hall-kind-stage = Stage
console-hall-kind-standing = Standing area
console-hall-kind-table = Table
console-hall-kind-text = Text
console-hall-label = Name
console-hall-lettering = Row labels
console-hall-lettering-clear = A, B, C without I and O
console-hall-lettering-letters = A, B, C
console-hall-lettering-numbers = 1, 2, 3
console-hall-lettering-roman = I, II, III
console-hall-line-x = Line up in a row
console-hall-line-y = Line up in a column
console-hall-list-hint = Draw a hall once and use it for any number of events.
console-hall-mirror = Mirror
console-hall-mixed = Several
console-hall-name = Hall name
console-hall-new = New hall
console-hall-new-hint = Start with the layout that is closest to yours. You can change everything.
console-hall-none = No halls yet
console-hall-numbering = Seat numbers
console-hall-numbering-all = 1 2 3 4 · from the left
console-hall-numbering-all-reversed = 4 3 2 1 · from the right
console-hall-numbering-centre = 3 1 2 4 · from the centre, odd left
console-hall-numbering-centre-reversed = 4 2 1 3 · from the centre, odd right
console-hall-numbering-even = 2 4 6 8 · even, from the left
console-hall-numbering-even-reversed = 8 6 4 2 · even, from the right
console-hall-numbering-odd = 1 3 5 7 · odd, from the left
console-hall-numbering-odd-reversed = 7 5 3 1 · odd, from the right
console-hall-numbering-sides = 1 3 4 2 · from the sides, odd left
console-hall-numbering-sides-reversed = 2 4 3 1 · from the sides, odd right
console-hall-numbers = Numbering
console-hall-opacity = Opacity
console-hall-overview = Overview
console-hall-picture-hint = Resize the picture until its seats match yours, then place rows over it. It stays locked until you choose Background again. Buyers never see it.
console-hall-position = Position
console-hall-preview = Preview { $name }
console-hall-reach = Dragging covers
console-hall-reach-box = Box
console-hall-reach-brush = Seats
console-hall-reach-row = Whole rows
console-hall-redo = Redo
console-hall-restored = Your unsaved changes were restored from this browser.
console-hall-rowGap = Row spacing
console-hall-rowName = Row label
console-hall-rowSeats = Seats per row
console-hall-rows = Number of rows
console-hall-save = Save hall
console-hall-save-anyway = Save anyway
console-hall-save-back = Keep editing
console-hall-save-continue = Save and continue
console-hall-saved = All changes saved
console-hall-seat-aisle = Aisle after this seat
console-hall-seat-blocked = Not for sale
console-hall-seat-companion = Companion
console-hall-seat-ordinary = Ordinary
console-hall-seat-removed = Erased seat
console-hall-seat-restricted = Restricted view
console-hall-seat-selected = Selected
console-hall-seat-wheelchair = Wheelchair
console-hall-seatGap = Seat spacing
console-hall-seatNumber = Seat number
console-hall-seats = Number of seats
console-hall-section = Section
console-hall-selected =
    { $count ->
        [one] { $count } seat selected
       *[other] { $count } seats selected
    }
console-hall-shape = Shape
console-hall-shape-ellipse = Ellipse
console-hall-shape-ends = Rectangular, with seats at the ends
console-hall-shape-long = Rectangular, with seats on two sides
console-hall-shape-polygon = Polygon
console-hall-shape-rectangle = Rectangle
console-hall-shape-round = Round
console-hall-side-behind = Behind the stage
console-hall-side-front = In front of the stage
console-hall-side-left = Left of the stage
console-hall-side-right = Right of the stage
console-hall-spacing = Spacing and outline
console-hall-split = Make these rows a new section
console-hall-stagger = Stagger rows
console-hall-table = Table number
console-hall-table-name = Table { $label }
console-hall-template-arena = Arena
console-hall-template-cabaret = Cabaret tables
console-hall-template-club = Club with standing floor
console-hall-template-empty = Empty hall
console-hall-template-round = Theatre in the round
console-hall-template-studio = Studio or cinema
console-hall-template-theatre = Theatre with balcony
console-hall-tool-aisle = Aisles
console-hall-tool-aisle-hint = Click between two seats to open or close an aisle. Seats across an aisle are not offered as seats together.
console-hall-tool-erase = Erase
console-hall-tool-erase-hint = Click or drag over seats to erase them, for example at a pillar. Start on an erased seat to bring seats back.
console-hall-tool-paint = Bands
console-hall-tool-paint-hint = Choose a price band, then paint it over seats, tables or standing areas.
console-hall-tool-pan = Pan
console-hall-tool-pan-hint = Drag to move around the plan. With any tool, you can also use two fingers or the right mouse button.
console-hall-tool-seats = Seats
console-hall-tool-seats-hint = Select seats to renumber, mark or move them. Hold Shift to select more.
console-hall-tool-select = Select
console-hall-tool-select-hint = Add rows, tables or standing areas from the bar above. Click anything on the plan to change it, and drag to move it.
console-hall-tool-wheelchair = Wheelchair
console-hall-tool-wheelchair-hint = Click a seat to make it a wheelchair place. Click it again to make it an ordinary seat.
console-hall-tools = Tools
console-hall-type = Seat type
console-hall-undo = Undo
console-hall-unsaved = Unsaved changes
console-hall-use = Create event
console-hall-width = Width
console-hall-withCompanion = Add a companion seat beside it
console-hall-word-balcony = Balcony
console-hall-word-block = Block
console-hall-word-east = East
console-hall-word-economy = Economy
console-hall-word-entrance = Entrance
console-hall-word-floor = Floor
console-hall-word-north = North
console-hall-word-pitch = Pitch
console-hall-word-premium = Premium
console-hall-word-seated = Seated
console-hall-word-section = Section 1
console-hall-word-south = South
console-hall-word-stage = Stage
console-hall-word-stalls = Stalls
console-hall-word-standard = Standard
console-hall-word-standing = Standing
console-hall-word-tables = Tables
console-hall-word-west = West
