// Members lists all constructors, methods and properties of the SDK that this program uses, apart from the
// columns of rows. The program reaches the SDK only through this list, so the request "check" can resolve
// each of them without a connection.
//
// The names and types come from Microsoft's assemblies of 2012 R2 and 2016. The comment "server" marks a
// member that calls the management server.
static class Members
{
    // The features that depend on a member, as the command doctor names them.
    const string Polls = "polls", Closes = "closes", Groups = "Groups", Events = "events", Resets = "resets of monitors", Agents = "agents";
    const string MonitorNames = "monitorName", Workflows = "the fields of rules", Articles = "knowledge", Computers = "the list of computers";

    public const string Alert = "Monitoring.MonitoringAlert", Event = "Monitoring.MonitoringEvent";
    public const string Agent = "Administration.AgentManagedComputer", Server = "Administration.ManagementServer";
    const string Settings = "ManagementGroupConnectionSettings", Group = "ManagementGroup", Data = "IOperationalDataManagement";
    const string Objects = "IEntityObjectsManagement", Monitored = "Monitoring.MonitoringObject", Options = "Common.ObjectQueryOptions";
    const string Class = "Configuration.ManagementPackClass", Monitor = "Configuration.ManagementPackMonitor";
    const string Admin = "Administration.IAdministrationManagement", Partial = "Administration.PartialAgentManagedComputer";
    const string Failure = "Monitoring.MonitoringAlertUpdateFailure", History = "Monitoring.MonitoringAlertHistory";
    const string State = "Monitoring.MonitoringAlertResolutionState", Task = "Runtime.TaskResult";
    const string Pack = "Configuration.ManagementPack", Rule = Pack + "Rule", Element = Pack + "Element", Article = Pack + "KnowledgeArticle";
    const string Target = Element + "Reference<" + Class + ">";

    public static readonly List<Member> All = new List<Member>();

    public static readonly Member
        NewSettings = Constructor(Polls, Settings, "String"),
        UserName = Setter(Polls, "String", Settings, "UserName"),
        Domain = Setter(Polls, "String", Settings, "Domain"),
        Password = Setter(Polls, "Security.SecureString", Settings, "Password"),
        Language = Setter(Polls, "String", Settings, "ThreeLetterWindowsLanguageName"),
        Connect = Method(Polls, Group, Group, "Connect", Settings), // server
        Reconnect = Method(Polls, "Void", Group, "Reconnect"), // server
        GroupName = Getter(Polls, "String", Group, "Name"),
        GroupId = Getter(Polls, "Guid", Group, "Id"),
        GroupVersion = Getter(Polls, "Version", Group, "Version"),
        OperationalData = Getter(Polls, Data, Group, "OperationalData"),

        NewAlertCriteria = Constructor(Polls, Alert + "Criteria", "String"),
        GetAlerts = Method(Polls, ListOf(Alert), Data, "GetMonitoringAlerts", Alert + "Criteria", "DateTime?"), // server
        GetStates = Method(Polls, ListOf(State), Data, "GetMonitoringAlertResolutionStates"), // server
        AlertId = Getter(Polls, "Guid", Alert, "Id"),
        AlertRuleId = Getter(Polls, "Guid", Alert, "RuleId"),
        AlertObjectId = Getter(Polls, "Guid", Alert, "MonitoringObjectId"),
        AlertObjectName = Getter(Polls, "String", Alert, "MonitoringObjectDisplayName"),
        IsMonitorAlert = Getter(Polls, "Boolean", Alert, "IsMonitorAlert"),

        Monitoring = Getter(MonitorNames, "IMonitoringConfigurationManagement", Group, "Monitoring"),
        GetMonitor = Method(MonitorNames, Monitor, "IMonitoringConfigurationManagement", "GetMonitor", "Guid"), // server, unless it is cached
        MonitorDisplayName = Getter(MonitorNames, "String", Monitor, "DisplayName"), // server, the first time

        GetRule = Method(Workflows, Rule, "IMonitoringConfigurationManagement", "GetRule", "Guid"), // server, unless it is cached
        GetClass = Method(Workflows, Class, "IEntityTypeManagement", "GetClass", "Guid"), // server, unless it is cached
        RuleTarget = Getter(Workflows, Target, Rule, "Target"),
        MonitorTarget = Getter(Workflows, Target, Monitor, "Target"),
        TargetId = Getter(Workflows, "Guid", Target, "Id"),
        ElementName = Getter(Workflows, "String", Element, "Name"),
        ElementDisplayName = Getter(Workflows, "String", Element, "DisplayName"), // server, the first time
        ElementPack = Method(Workflows, Pack, Element, "GetManagementPack"),
        PackName = Getter(Workflows, "String", Pack, "Name"),

        Knowledge = Getter(Articles, "IKnowledgeManagement", Group, "Knowledge"),
        GetArticles = Method(Articles, ListOf(Article), "IKnowledgeManagement", "GetKnowledgeArticles", "Guid"), // server
        ArticleVisible = Getter(Articles, "Boolean", Article, "Visible"),
        ArticleLanguage = Getter(Articles, "String", Article, "LanguageCode"),
        ArticleMaml = Getter(Articles, "String", Article, "MamlContent"),
        ArticleHtml = Getter(Articles, "String", Article, "HtmlContent"),
        ArticlePack = Method(Articles, Pack, Article, "GetManagementPack"),
        PackSealed = Getter(Articles, "Boolean", Pack, "Sealed"),

        UpdateAlerts = Method(Closes, ListOf(Failure), Data, "UpdateMonitoringAlerts<" + Alert + ">", ListOf(Alert), "String"), // server
        FailedAlert = Getter(Closes, Alert, Failure, "MonitoringAlert"),
        FailureReason = Getter(Closes, "Exception", Failure, "Exception"),
        GetHistory = Method(Closes, ListOf(History), Alert, "GetMonitoringAlertHistory"), // server

        NewEventCriteria = Constructor(Events, Event + "Criteria", "String"),
        GetEvents = Method(Events, ListOf(Event), Data, "GetMonitoringEvents", Event + "Criteria"), // server
        GetGroupEvents = Method(Events, ListOf(Event), Data, "GetMonitoringEvents", "Guid", Event + "Criteria", "Common.TraversalDepth"), // server

        GetGroupAlerts = Method(Groups, ListOf(Alert), Data, "GetMonitoringAlerts", "Guid", Alert + "Criteria", "Common.TraversalDepth", "DateTime?"), // server
        EntityTypes = Getter(Groups + ", " + Computers, "IEntityTypeManagement", Group, "EntityTypes"),
        NewClassCriteria = Constructor(Groups + ", " + Computers, Class + "Criteria", "String"),
        GetClasses = Method(Groups + ", " + Computers, ListOf(Class), "IEntityTypeManagement", "GetClasses", Class + "Criteria"), // server
        NewObjectCriteria = Constructor(Groups, Monitored + "GenericCriteria", "String"),
        GetObjectReader = Method(Groups, ListOf(Monitored), Objects, "GetObjectReader<" + Monitored + ">",
            "Common.EnterpriseManagementObjectGenericCriteria", Class, Options), // server
        ObjectId = Getter(Groups, "Guid", Monitored, "Id"),
        EntityObjects = Getter(Groups + ", " + Resets + ", " + Computers, Objects, Group, "EntityObjects"),
        NewOptions = Constructor(Groups + ", " + Resets + ", " + Computers, Options),

        GetInstances = Method(Computers, ListOf(Monitored), Objects, "GetObjectReader<" + Monitored + ">", Class, Options), // server
        GetContained = Method(Computers, ListOf(Monitored), Monitored, "GetRelatedMonitoringObjects", Class, "Common.TraversalDepth"), // server
        ObjectDisplayName = Getter(Computers, "String", Monitored, "DisplayName"),

        GetObject = Method(Resets + ", " + Computers, Monitored, Objects, "GetObject<" + Monitored + ">", "Guid", Options), // server
        ObjectIsAvailable = Getter(Resets, "Boolean", Monitored, "IsAvailable"),
        // server: runs a task on the agent, and waits for it. After 5 minutes it returns null.
        // Without an ID it would reset all monitors.
        ResetMonitor = Method(Resets, Task, Monitored, "ResetMonitoringState", "Guid"),
        TaskStatus = Getter(Resets, "Enum", Task, "Status"),
        TaskError = Getter(Resets, "String", Task, "ErrorMessage"),

        Administration = Getter(Agents, Admin, Group, "Administration"),
        GetServers = Method(Agents, ListOf(Server), Admin, "GetAllManagementServers"), // server
        ServerName = Getter(Agents, "String", Server, "Name"),
        IsGateway = Getter(Agents, "Boolean", Server, "IsGateway"),
        GetPartialAgents = Method(Agents, ListOf(Partial), Admin, "GetPartialAgentManagedComputers"), // server
        PartialId = Getter(Agents, "Guid", Partial, "Id"),
        PartialName = Getter(Agents, "String", Partial, "Name"),
        PartialPrimary = Getter(Agents, "String", Partial, "ManagementServerName"),
        PartialHealth = Getter(Agents, "Enum", Partial, "HealthState"),
        PartialIsAvailable = Getter(Agents, "Boolean", Partial, "IsAvailable"),
        PartialManual = Getter(Agents, "Boolean", Partial, "ManuallyInstalled"),
        PartialAssigned = Getter(Agents, "Boolean", Partial, "ActiveDirectoryManaged"),
        GetAgents = Method(Agents, ListOf(Agent), Admin, "GetAgentManagedComputers", ListOf("Guid")), // server
        AgentId = Getter(Agents, "Guid", Agent, "Id"),
        GetFailover = Method(Agents, ListOf(Server), Agent, "GetFailoverManagementServers"), // server
        SetServers = Method(Agents, "Void", Admin, "SetManagementServer", ListOf(Agent), Server, ListOf(Server)); // server

    // Settable holds the setters of the alert properties that a request may change, by name.
    public static readonly Dictionary<string, Member> Settable = new Dictionary<string, Member>();

    static Members()
    {
        Settable["ResolutionState"] = Setter(Closes, "Byte", Alert, "ResolutionState");
        List<string> texts = new List<string>(new string[] { "Owner", "TicketId" });
        for (int i = 1; i <= 10; i++) texts.Add("CustomField" + i);
        foreach (string name in texts) Settable[name] = Setter(Closes, "String", Alert, name);
    }

    static string ListOf(string type) { return type + "[]"; }

    static Member Constructor(string need, string owner, params string[] takes) { return Add(need, Member.Kind.Constructor, owner, owner, "", takes); }
    static Member Method(string need, string gives, string owner, string name, params string[] takes) { return Add(need, Member.Kind.Method, gives, owner, name, takes); }
    static Member Getter(string need, string type, string owner, string name) { return Add(need, Member.Kind.Getter, type, owner, name); }
    static Member Setter(string need, string type, string owner, string name) { return Add(need, Member.Kind.Setter, "Void", owner, name, type); }

    static Member Add(string need, Member.Kind kind, string gives, string owner, string name, params string[] takes)
    {
        Member m = new Member(need, kind, gives, owner, name, takes);
        All.Add(m);
        return m;
    }
}
