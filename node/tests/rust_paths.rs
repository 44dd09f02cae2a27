//! The public Rust paths of release `f52b6d6e`, taken from its sources. The tests do not compile if one is gone.

#![allow(unused_imports)] // Resolving the imports is the test.

macro_rules! released {
    ($($($module:ident)::+ : $($name:ident)+;)+) => { $(const _: () = { use $(::$module)+::{$($name),+}; };)+ };
}

released! {
    actors: Config SaleHandle SaleMachines Sales;
    actors::admission: Flow Halt;
    actors::broker: Events take_step;
    actors::calls: Answers CallIds Calls Reply one_answer;
    actors::cashier: Providers Terms;
    actors::clerk: Post Round;
    actors::clock: Clock Discipline DisciplinedClock median_ms;
    actors::codec::answer: Answer At Cost FailureReason Told decode decode_told encode put_done put_failed put_outcome
        put_payment put_priced put_rejected put_unknown;
    actors::codec::command: Malformed SAYS_MORE Scratch decode_body encode_body may_be_packed;
    actors::codec::command::place_hold: BODY_LENS LINES_MAX SEATS_MAX SECTIONS_MAX;
    actors::codec::command::wishes: CODES_MAX TYPES_MAX;
    actors::codec::document: from_proto to_proto;
    actors::codec::payment: told;
    actors::codec::prices: from_proto to_proto;
    actors::codec::record: HEADER_LEN Header Records buyer byline decode encode give_ttl hold_terms kind_number
        note_pass put_header put_token read says_from split upcoming with_byline;
    actors::codec::room: plan_from_proto plan_to_proto;
    actors::codec::rules: from_proto to_proto;
    actors::codec::snapshot: Unreadable read restore to_proto words_to_bytes write;
    actors::codec::snapshot::chapters: of_prices read write;
    actors::codec::venue: from_proto to_proto;
    actors::config: Config;
    actors::faults: Faults;
    actors::feed: Fed Missed Room;
    actors::metrics: SaleMetrics;
    actors::moves: MoveFailure Moved Mover RelistFailure Road;
    actors::rush: Rush;
    actors::sale: Bookings ChangeFeed Exported Figures Frost Passed Places Proof Published ReadFailure Remarks RoomLook
        RoomReport RoomView SaleHandle SeatsView SectionSeats Summary WatchFailure WatchedChange;
    actors::sales: CreateFailure GroupSales SaleMachines Sales TrailScope encode_sale;
    actors::shelf: Note Shelf Shelved;
    actors::size: Size;
    actors::trace: Context Stage Traced;
    cluster: BadFolder Cluster ClusterMetrics Config DateLayer Founder GroupStatus HandOverRefused Levels PeerChannel
        RaiseFailure ReplicaStartFailure ReplicaState Standing StartCluster;
    cluster::author: Author LEVEL byline within;
    cluster::components: Accepted Certified Components Halt Incoming Io Lanes Net Scope WallClock production;
    cluster::disk: Disk File;
    cluster::disk::folder: FolderDisk;
    cluster::disk::memory: Call Faults Happened MemoryDisk;
    cluster::group: BarrierFailure Group Leadership ProposeReply Proposed;
    cluster::intake: Unreadable lane_request lane_response snapshot_chunk snapshot_file;
    cluster::level: FIRST HIGHEST LaterLevel Level read release write;
    cluster::log: Config GroupLog Log LogMetrics OpenFault;
    cluster::machine: Committed Encode Machine MachineFault Machines;
    cluster::map: ApiKey BUCKETS BadMapSnapshot Description Expelled Invitation Listing MOVES_LEVEL MOVES_MAX Map
        MapRejection Move MoveStage NodeEntry NodeState Partner PassKey Placement RELEASES_MAX STRAYS_MAX SaleEntry
        SaleState Seizure Stay Stray StrayId Trail Trust TrustPurpose sale_index;
    cluster::node: AdminFailure Cluster Indexes Levels LogPiece Loss Machines MapFailure RaiseFailure ScrubReport Seized
        StandbyCopy Standing StartCluster StartFailure Stranger Survey endangered;
    cluster::production: Abort NoScope SystemWall Tcp Threads production;
    cluster::restore: Contents LoneRoot make_folder unpack_snapshot;
    cluster::seeded: SeededRuntime SeededScope;
    cluster::types: CommittedLeaderId Entry EntryPayload GroupId LeaderId LogId Membership NodeId Payload Peer
        ROOT_GROUP SnapshotMeta StoredMembership Term Types Vote;
    ctl: Args run;
    ctl::gate: Args run;
    ctl::verify_queue: Args run;
    domain: Availability Charge ChargeName Dispute DisputeStage Earned Earnings FeedState Forfeit Gate Lapsed Later Lot
        Money OrderMark OrderNews Payment PriceList PricesState Purpose Refund Reissued Sale SaleImage SectionPlanes
        Stage Ticket TicketNumber;
    domain::books: Account Books Cause Currency Leg Posting;
    domain::change: Change Fact SeatState;
    domain::command: About AskedBy CategoryChoice Command Delivery HoldLine Load MakeDeal Payer PaymentReference
        PlaceHold Request Retry Seats Service SetRoom Transfer;
    domain::entry: Bearer Conflict Entry Obstacle Reason Scan Way folded;
    domain::hold: Hold;
    domain::ids: BuyerId ChannelId HoldId IdempotencyKey OrderId PartnerId Revision SaleId SeatRef VisitorId;
    domain::invariants: Violation check check_cheap;
    domain::inventory: Addition Batch Corporate Inventory Line Pass SEAT_LEGS_MAX SLOTS_MAX STOPS_MAX Slot Trip;
    domain::office: Case Deal Desk Fate Fund Gathering Group GroupStage Lease LeaseStage Mark News Oddity Offer
        OfficeState Position Source Stub TEXT_MAX Tally Unusual What key_of voucher_key;
    domain::order: Order OrderState;
    domain::outcome: Done Outcome SeatRun SeatRuns;
    domain::policy: GROUP_MAX Groups Handover PARTNERS_MAX Policy ROWS_MAX Referral Returns Rung Seller SellerKind
        Supplier Watch;
    domain::price: AMOUNT_MAX Basket CATEGORIES_MAX FEES_MAX Fault Fee FeePer Given ID_MAX Kind Limits List Off Paid Per
        Price RULES_MAX Round Rule Scratch Skip Spot Step Stock TICKETS_MAX TYPES_MAX Taxes Terms Ticket TicketType
        TicketWish Unpriced WHOLE_PPM Who Wishes Word;
    domain::rejection: About Class Fact Packed PassFault Phase Retry;
    domain::rejection::packed: Packed Word;
    domain::rejection::packed::a: get put;
    domain::rejection::packed::b: get put;
    domain::rejection::packed::high: get put;
    domain::rejection::packed::low: get put;
    domain::rejection::packed::seat: get put;
    domain::rejection::packed::section: get put;
    domain::room: Arrival Census Joined LANES_MAX LaneRules Plan Reason Refusal Removal Room RoomPhase Status
        TOKEN_LIFE_MAX_MS Token Turn VisitorPhase;
    domain::room::merkle: Hash Tree is_included leaf_hash;
    domain::room::pace: Ceilings Look Pace choosing_ms;
    domain::room::permutation: Key Permutation;
    domain::room::shuffle: Evidence Line Misfit Seed leaf verify;
    domain::room::state: OutsideState PassState RoomFault RoomState VisitorList VisitorState;
    domain::rules: ChannelRules SaleRules;
    domain::sale: Counts Due Enquiry FIRST_LEVEL GroupNow HoldNow OfficeCounts PaymentCounts Priced ReturnQuote Sale
        Step TIME_MAX_MS Touches Upcoming;
    domain::season: DECIDE_WITHIN_MS EVENTS_MAX Errand Heard PINNED_MS PURCHASE Refusal Season Share Stage Standing
        Terms;
    domain::state: EndedHold Ending RememberedRejection RememberedSuccess SaleState StateFault Watermark;
    domain::stored: Stored;
    domain::trail: DELETION Record Trails;
    domain::vault: AT_ONCE_MAX Envelope KEEP_DAYS_MAX Kept Ledger Origin Purpose Reading Tag Tags Term Terms Vault
        VaultState WORDS_MAX;
    domain::venue: Attributes RowPlan SEATS_MAX SeatPlan SectionPlan Venue VenueFault;
    index: Batch Cause Config Index IndexMetrics IndexStore Kind MemoryStore Opener Page Query QueryFault Row RowState
        SaleActors SledOpener Source StoreFault TICK Worker;
    onsale::access: Bound Caller Door Identity JoinLimits Joins KeyRecord Keys OverLimit PartnerRecord RateLimit
        Refused;
    onsale::access::captcha: Asks Captcha CaptchaConfig Captchas Finding Service Shown TOKEN_BYTES_MAX WhenDown;
    onsale::access::challenge: Asked Challenge ProofOfWork;
    onsale::access::enqueue: JoinPolicy;
    onsale::access::issuer: Issuers;
    onsale::access::key: KeyText NewKey make matches parse;
    onsale::access::pass: Claims NoPassKeys PASS_LEN_MAX PassKey PassKeys Purpose Trust check key_id_of sign;
    onsale::access::password: LEN NotLooked Passwords;
    onsale::access::risk: Comer Fate Generations HARDNESS_FIRST HARDNESS_MAX HoldEnded RiskLimits RiskScorer Rules
        Verdict;
    onsale::access::role: Right Role;
    onsale::access::secret: random;
    onsale::access::token: read_token;
    onsale::audit::export: CHECKPOINTS_PATH FIRST_LINE KEY_BEGINS LINES_PATH Lines Signed TRAIL_BEGINS write;
    onsale::audit::line: Change DONE Leg Line Money Seal UNKNOWN;
    onsale::audit::note: Checkpoint Key NotAKey NoteFault Signer as_signed;
    onsale::audit::search: Kind Page Query Search;
    onsale::audit::trail: CLUSTER Glance Name Trail event_of read_name;
    onsale::audit::trees: Trees;
    onsale::audit::verify: Fault Kept Verdict verify;
    onsale::backup: Backup BackupConfig Entries History Item Leaderless Shipping Snapshot Span Start Store idle_sales;
    onsale::backup::drill: Args run;
    onsale::backup::gap: Channel Gap Line;
    onsale::backup::restore: Args GAP_FILE Restored restore run;
    onsale::backup::verify: Args Verdict run verify;
    onsale::breaker: Breaker Breakers Deferred Kind Permit Standing;
    onsale::certs: Args run;
    onsale::certs::invitation: accept make;
    onsale::config: AccessConfig ClusterConfig Config ConfigError Founder HttpConfig IndexConfig IssuerConfig LogConfig
        NodeConfig PartnerConfig PaymentConfig ProviderConfig RaftConfig SaleConfig TlsConfig TraceConfig;
    onsale::config::check: Fault check_address;
    onsale::evidence: Came Content Evidence Gone Untrue Verdict hex unhex;
    onsale::forecast: Band Book Closing Curve ForecastMetrics Forecaster Model Outlook Pace SOLD_OUT Sample Smoothing
        State work;
    onsale::forecast::price: Category Desk NoProposal OneStep Pricer Proposal Prospect Suggestion Undecided Why;
    onsale::gateway: BUSY Checkouts Config Directory Ending Entry Forwarding Gateway GatewayMetrics PeerChannel Route
        boxed failed heads;
    onsale::grpc: Config EventEntry Keeper Partners RpcMetrics ServeFailure Waits Whereabouts follow_waits for_peers
        serve;
    onsale::grpc::policy: POLICIES Policy Scope;
    onsale::grpc::records: CutOff ForSale NoPassKeys Splitter Stamp ToRecord count;
    onsale::grpc::status: HELD_OFF_RETRY_MS Metadata bad_request challenge_required compacted failed failure_name
        forbidden internal is metadata not_taken of_answer of_transport ordered over_limit provider_held_off rejected
        revision_ahead said shed shutting_down signer_failed ticket_on_offer unauthenticated unknown upgrade_unfinished;
    onsale::http: Http HttpFailure OPERATORS Policy Recording Settings policies;
    onsale::http::api: Answer Dump EventChange Feed Health KeyToMake Layout NewEvent NewNode NewRoom Operator Person
        Refusal Search;
    onsale::http::bodies: AddKey AddPartner ArmQueue Beacon BookTransfer CancelEvent CatalogueQuery ChangeEvent
        ChangePrivacy Channel Collected CounterHold CounterOrder CreateEvent CreateEventQuery DecidePrices EndLease
        ErasureQuery FormatQuery Holder Invite Join Lost MoveEvent MoveQueue Note OnePlace OrderQuery Period Postpone
        PricedCategory ProposePrices QueueLane QueueSettings RECORD_SEATS_MAX Receipt Redeem RefundCharge Rehearsal
        Reinstate ReinstatedPrice ReinstatedSeats RemoveVisitor Replace ReportLease ReportQuery Rules SEATS_MAX
        SearchQuery SeatList SetBreaker SetRelease SetShedding Span SubjectQuery TakeBack TakeLease TakeOver Through
        TicketCode Told Transfer Trust TrustPurpose UPLOAD_MAX Upload chosen_key id instant listing moment places text;
    onsale::http::forward: CALLER_HEADER Forward HOP_HEADER Hop HopFailure Passed;
    onsale::http::price_list: for_event read text;
    onsale::http::problem: Problem Reason;
    onsale::http::timestamp: read show;
    onsale::http::views: Applied Attention Balances Band Belief Blocked BreakerList BreakerView Cart CartPlace CartPrice
        CartTicket Case CaseReceipt CaseTicket CatalogueEvent CataloguePage Category Changes Charge Conflict Destination
        Earned Earnings Erased Erasure EventEntry EventList EventSummary FatalZone Forecast GateReport GroupList
        GroupView HoldPage HoldRow Kept KeyList KeyView Layout Lease LeaseList Leased Leg Listing LogFilter LoggedIn
        Matter Medium MemberView Moved Moving NamedAmount NewKey NodeList NodeView OrderPage OrderRow PartnerList
        PartnerView Party PassKeyList PassKeyView Payment Payments PersonalEntries PersonalEntry Place PlanFile
        PolicyFile PostReport Posting PostingList PriceDecision PriceProposal PriceRange PriceSuggestion Prices
        PrintedOrder PrintedTicket Privacy PurposeTerm Queue QueueLaneView RecommendationList Recommended Reinstated
        ReleaseList ReleaseView Returns Row Sampling ScannerKey Seat SeatCounts SeatSales Seats SeatsChange Section
        SectionSeats Settlement Shedding Standby StandbyGroup TakenOver Tariff TariffType Text TicketCheck UnusualList
        UnusualOrder Upgrade UpgradedNode Uploaded Worth id_text key_text moment_text;
    onsale::moment: repeated;
    onsale::observe: CHANNELS_MAX Certificates Health LedMetrics OTHER_CHANNELS Process Ration Size Source look;
    onsale::observe::usage: cpu_of_stat resident_of_statm;
    onsale::office::courier: Courier;
    onsale::office::money: legs posting settlement shown;
    onsale::outside: Trust anybody;
    onsale::price_trial: Question Report explain report;
    onsale::privacy: Field Master MasterFile Person PrivacyConfig Sight;
    onsale::privacy::search: Entry Findings Search SearchFailure TOGETHER VaultNote Wanted indexes seal;
    onsale::providers: NotTaken Outside Provider Providers Real Wishes options terms;
    onsale::providers::page: code form notice policy;
    onsale::recommend: Answer CoPurchases Pseudonym Recommendation Recommendations Recommender;
    onsale::release: Behaviour Buyer Release Releases Side Watch;
    onsale::resting: FolderShelf Noted go_rounds;
    onsale::serve: Args run;
    onsale::serve::admin: Admin Checkout Parts Sealed;
    onsale::serve::engine: Engine Settings;
    onsale::serve::other_events: OtherEvents Reach;
    onsale::serve::outcomes: follow;
    onsale::serve::place: Leader Place;
    onsale::shed: Class Shed ShedMetrics Shedder SheddingConfig Watch;
    onsale::trace: CallSpan Kind LOG_TARGET Leg Lines NotARatio STATE_HEADER Settings Sink Span TRACE_HEADER
        TraceMetrics TracePart Tracer Value Visit current within;
    onsale::trace::context: Parent STATE_HEADER TRACE_HEADER pack read unpack write;
    onsale::trace::otlp: Collector;
    onsale::verify_audit: Args check run;
    onsale::wallets: Signer Unsigned WalletConfig Wallets;
    payments: NoPaymentId PaymentId;
    payments::account: Account AccountConfig Begun Date Failure Heard Refunding Secret Shop Terms;
    payments::account::wire: Answer Message Request Wire;
    payments::link: Link;
    payments::sandbox: Ask AskFault AskRefund Charge Dispute DisputeState PAGE PAYMENTS REFUNDS Refund RefundState
        Standing;
    payments::signature: AGE_MAX_S Fault Signer;
    payments::signature::adyen: Item check_body check_item;
    payments::signature::alipay: check;
    payments::signature::paypal: Headers check;
    payments::signature::standard: Headers Key check sign;
    payments::signature::stripe: check;
    payments::signature::unionpay: Fields Issuer check signed_text;
    payments::signature::wechatpay: Headers Sealed check open;
    payments::units: Units;
    plan: Area BOWL BOWL_SEATS_MAX BYTES_MAX Category Duplicate Imported LayoutFault Options Plan PlanFault Point
        Renamed Report Row Seat Shape Size Stage StageChoice THEATRE Zone bowl drawn layout_bytes layout_from_bytes read
        theatre unpack write;
    plan::encoding: utf8;
    plan::names: NameFault Named Numbered all_numbered named numbered;
    post: About Adapter Carries Config Destination DestinationConfig Letter Notice NoticeTicket Occasion Receipt
        SmsService Template Undelivered Variable;
    prices: Ask Asked BYTES_MAX Change Currency Event Fault Faults Moment NoPrice PriceList Quote Quoted Section Skipped
        Unchanged Unmatched amount lower percent said;
    prices::policy: Known read;
    statements: Difference DifferenceKind Error Item Kind Movement Options Order Row RowKind Summary read reconcile;
    tickets: Claim CodeKeys DOCUMENT_DIFFERS DOCUMENT_NEEDED DocumentFault EventKey Fault NAMESAKES_MAX Said Scanner
        TicketId Verdict svg;
    tickets::kit: Kit Listed Passage Passed Way;
    tickets::rotating: DIGITS PERIOD_S Rotating fill password;
    tickets::signed: Payload read write;
    tickets::wallet: Face Seat;
    tickets::wallet::apple: Images Pass is_pass_type_id is_signature is_team_id;
    tickets::wallet::google: Account Pass is_issuer_id save_url;
    tls: Client Listener Name Owner Tls cryptography explain is_pair;
    tls::authority: Authority DAYS NotMade Pair Signs Subject;
    tls::folder: CALLERS Fault Life NODES PEER_CERTIFICATE PEER_KEY Place SERVER_CERTIFICATE SERVER_KEY write;
    tls::making: Authorities CALLER_CERTIFICATE CALLER_KEY Failed;
    tools::bench: Args Mode Workload run;
    tools::crowd: Args run;
    tools::demo: Args run;
    tools::demo::audit: Findings Held Replica audit passes_spent_twice read;
    tools::demo::ledger: Book Ledger Told;
    tools::load: Answer Call Client Counter GaveUp Line Pass PaymentStream Payments Rejected Run Seller Trips Visitors;
    tools::load::call: Answer Call Id Line Rejected Run;
    tools::load::client: Client GaveUp Seller Trouble;
    tools::load::connect: Bearer MachineClock Tcp connect connect_lazily;
    tools::load::counter: Counter;
    tools::load::keys: Keys;
    tools::load::nodes: Keyed Nodes RETRY_DELAY;
    tools::load::packed: Answers Head Malformed Outcome Packed Runs Writer;
    tools::load::payment_stream: PaymentStream;
    tools::load::payments: Payments;
    tools::load::session: Sessions Stream;
    tools::load::slab: Slab;
    tools::load::trips: Trips;
    tools::load::unary: Sales Unary Verdict judge line send;
    tools::load::venue: plan;
    tools::load::visitors: BATCH Pass Visitors;
    tools::local: Api Local Node Profile READY_WITHIN Settings Usage certificates own_cpu;
    tools::local::api: Api Counts Dump Event Group Member NewEvent NodeView Partner is_ready metrics moment_in off;
    tools::local::metrics: sum;
    tools::local::ports: free;
    tools::local::provider: Provider Row Running press;
    tools::replay: Args run;
    tools::sandbox: Args Switches run;
    tools::sandbox_captcha: Args Site run;
    tools::try_provider: Args Named StatementArgs fetch_statement run;
}
