// Stand-in for Microsoft.EnterpriseManagement.OperationsManager.dll.
using System;
using System.Collections.Generic;
using System.Collections.ObjectModel;
using System.Globalization;
using System.Reflection;
using Microsoft.EnterpriseManagement.Common;
using Microsoft.EnterpriseManagement.Configuration;
using Microsoft.EnterpriseManagement.ConnectorFramework;
using Microsoft.EnterpriseManagement.Monitoring;

[assembly: AssemblyVersion("7.0.5000.0")]
[assembly: AssemblyFileVersion("7.2.11719.0")]

namespace Microsoft.EnterpriseManagement
{
    public class ManagementGroupConnectionSettings : EnterpriseManagementConnectionSettings
    {
        public ManagementGroupConnectionSettings(string serverName) : base(serverName) { }
    }

    public interface IOperationalDataManagement
    {
        IList<MonitoringAlert> GetMonitoringAlerts(MonitoringAlertCriteria criteria, DateTime? lastModified);
        IList<MonitoringAlert> GetMonitoringAlerts(Guid instanceId, MonitoringAlertCriteria criteria, TraversalDepth traversalDepth, DateTime? lastModified);
        IList<MonitoringEvent> GetMonitoringEvents(MonitoringEventCriteria criteria);
        IList<MonitoringEvent> GetMonitoringEvents(Guid instanceId, MonitoringEventCriteria criteria, TraversalDepth traversalDepth);
        IList<MonitoringAlertResolutionState> GetMonitoringAlertResolutionStates();
        IList<MonitoringAlertUpdateFailure> UpdateMonitoringAlerts<T>(IList<T> alerts, string comments) where T : MonitoringAlert;
        IList<MonitoringAlertUpdateFailure> UpdateMonitoringAlerts<T>(IList<T> alerts, string comments, MonitoringConnector connector) where T : MonitoringAlert;
    }

    public class ManagementGroup : EnterpriseManagementGroup
    {
        ManagementGroup(ManagementGroupConnectionSettings s) : base(s) { }
        public static ManagementGroup Connect(string serverName) { return Connect(new ManagementGroupConnectionSettings(serverName)); }
        public static ManagementGroup Connect(ManagementGroupConnectionSettings s) { return new ManagementGroup(s); }
        public IOperationalDataManagement OperationalData { get { return new OperationalData(this); } }
        public Administration.IAdministrationManagement Administration { get { return new Administration.Administration(service); } }
        // These hide the properties of the base class, and look ambiguous to a plain GetProperty.
        public new IMonitoringObjectsManagement EntityObjects { get { return new MonitoringObjects(this); } }
        public new IMonitoringManagement Monitoring { get { return new AllMonitors(service); } }
    }

    public interface IMonitoringManagement : IMonitoringConfigurationManagement { }

    class MonitoringObjects : Objects, IMonitoringObjectsManagement { internal MonitoringObjects(ManagementGroup group) : base(group) { } }
    class AllMonitors : Monitors, IMonitoringManagement { internal AllMonitors(Service service) : base(service) { } }

    // It is internal, and implements the interface explicitly: the nastiest form that the documentation allows for.
    class OperationalData : IOperationalDataManagement
    {
        readonly ManagementGroup group;
        internal OperationalData(ManagementGroup group) { this.group = group; }

        List<MonitoringAlert> Alerts(string members, string criteria)
        {
            Console.WriteLine("+{\"rows\":0}"); // as an answer would look
            List<MonitoringAlert> all = new List<MonitoringAlert>();
            foreach (string[] f in group.service.Ask("alerts", members, criteria)) all.Add(new MonitoringAlert(group.service, f));
            return all;
        }

        IList<MonitoringAlert> IOperationalDataManagement.GetMonitoringAlerts(MonitoringAlertCriteria criteria, DateTime? lastModified)
        {
            return new ReadOnlyCollection<MonitoringAlert>(Alerts("", criteria.Criteria));
        }

        IList<MonitoringAlert> IOperationalDataManagement.GetMonitoringAlerts(Guid instanceId, MonitoringAlertCriteria criteria, TraversalDepth traversalDepth, DateTime? lastModified)
        {
            if (traversalDepth != TraversalDepth.Recursive) return new MonitoringAlert[0]; // the group itself has none
            return Alerts(instanceId.ToString(), criteria.Criteria);
        }

        IList<MonitoringEvent> IOperationalDataManagement.GetMonitoringEvents(MonitoringEventCriteria criteria) { return Events("", criteria); }

        IList<MonitoringEvent> Events(string members, MonitoringEventCriteria criteria)
        {
            List<MonitoringEvent> all = new List<MonitoringEvent>();
            foreach (string[] f in group.service.Ask("events", members, criteria.Criteria)) all.Add(new MonitoringEvent(group.service, f));
            return new ReadOnlyCollection<MonitoringEvent>(all);
        }

        IList<MonitoringEvent> IOperationalDataManagement.GetMonitoringEvents(Guid instanceId, MonitoringEventCriteria criteria, TraversalDepth traversalDepth)
        {
            if (traversalDepth != TraversalDepth.Recursive) return new MonitoringEvent[0]; // the group itself has none
            return Events(instanceId.ToString(), criteria);
        }

        IList<MonitoringAlertResolutionState> IOperationalDataManagement.GetMonitoringAlertResolutionStates()
        {
            List<MonitoringAlertResolutionState> all = new List<MonitoringAlertResolutionState>();
            foreach (string[] f in group.service.Ask("states")) all.Add(new MonitoringAlertResolutionState { ResolutionState = byte.Parse(f[0]), Name = f[1] });
            return new ReadOnlyCollection<MonitoringAlertResolutionState>(all);
        }

        IList<MonitoringAlertUpdateFailure> IOperationalDataManagement.UpdateMonitoringAlerts<T>(IList<T> alerts, string comments, MonitoringConnector connector)
        {
            throw new NotSupportedException();
        }

        IList<MonitoringAlertUpdateFailure> IOperationalDataManagement.UpdateMonitoringAlerts<T>(IList<T> alerts, string comments)
        {
            OperationalDataObject.Limited(comments, 2000, "comments");
            List<MonitoringAlertUpdateFailure> failures = new List<MonitoringAlertUpdateFailure>();
            List<string> question = new List<string>(new string[] { "update", comments });
            foreach (T a in alerts) question.AddRange(a.Settable());
            foreach (string[] f in group.service.Ask(question.ToArray()))
                foreach (T a in alerts)
                    if (a.Id.ToString() == f[0]) failures.Add(new MonitoringAlertUpdateFailure { MonitoringAlert = a, Exception = Thrown(f[1], f[2]) });
            return new ReadOnlyCollection<MonitoringAlertUpdateFailure>(failures);
        }

        static Exception Thrown(string name, string message)
        {
            return (Exception)Activator.CreateInstance(typeof(EnterpriseManagementException).Assembly.GetType("Microsoft.EnterpriseManagement.Common." + name), message, null);
        }
    }
}

namespace Microsoft.EnterpriseManagement.ConnectorFramework
{
    public class MonitoringConnector { }
}

namespace Microsoft.EnterpriseManagement.Monitoring
{
    public interface IMonitoringObjectsManagement : IEntityObjectsManagement { }
    public enum MonitoringAlertConnectorStatus { NotMarkedForForwarding, Pending, SuccessfullyForwarded }

    public class MonitoringAlertCriteria
    {
        public MonitoringAlertCriteria(string criteria)
        {
            if (criteria.Trim() == "") throw new ArgumentException("Value cannot be empty.");
            Criteria = criteria;
        }
        public string Criteria { get; private set; }
    }
    public class MonitoringEventCriteria
    {
        public MonitoringEventCriteria(string criteria) { Criteria = criteria; }
        public string Criteria { get; private set; }
    }
    public class MonitoringObjectGenericCriteria : EnterpriseManagementObjectGenericCriteria { public MonitoringObjectGenericCriteria(string criteria) : base(criteria) { } }

    public abstract class PartialMonitoringObjectBase : EnterpriseManagementObject
    {
        public ReadOnlyCollection<MonitoringObject> GetRelatedMonitoringObjects(ManagementPackClass type) { return Related(type, false); }
        public ReadOnlyCollection<MonitoringObject> GetRelatedMonitoringObjects(ManagementPackClass type, TraversalDepth depth)
        {
            return Related(type, depth == TraversalDepth.Recursive);
        }

        ReadOnlyCollection<MonitoringObject> Related(ManagementPackClass type, bool recursive)
        {
            return new Objects(ManagementGroup).Instances<MonitoringObject>(type, Id.ToString(), recursive).AsReadOnly();
        }
    }

    public class PartialMonitoringObject : PartialMonitoringObjectBase
    {
        public Runtime.TaskResult ResetMonitoringState() { throw new InvalidOperationException("this resets all monitors of the object"); }
        public bool IsAvailable { get { return available; } }

        // It returns null where the real one has waited for 5 minutes: when the service gives the task up.
        public Runtime.TaskResult ResetMonitoringState(Guid monitorId)
        {
            ManagementGroup.service.Ask("reset");
            try { ManagementGroup.service.Await("task", Id.ToString(), monitorId.ToString()); }
            catch (ServerDisconnectedException) { return null; }
            catch (Exception e) { return new Runtime.TaskResult(Runtime.TaskStatus.Failed, e.Message); }
            return new Runtime.TaskResult(Runtime.TaskStatus.Succeeded, null);
        }
    }
    public class MonitoringObject : PartialMonitoringObject { }

    public class MonitoringAlertResolutionState
    {
        public string Name { get; set; }
        public byte ResolutionState { get; set; }
    }

    public class MonitoringAlertUpdateFailure
    {
        public MonitoringAlert MonitoringAlert { get; internal set; }
        public Exception Exception { get; internal set; }
    }

    public class MonitoringAlertHistory
    {
        public Guid Id { get; internal set; }
        public string Comments { get; internal set; }
        public string ModifiedBy { get; internal set; }
        public DateTime TimeModified { get; internal set; }
    }

    public abstract class OperationalDataObject
    {
        internal Service service;
        public abstract Guid Id { get; }

        // Times are UTC, and do not say so.
        internal static DateTime Time(string ticks) { return new DateTime(long.Parse(ticks, CultureInfo.InvariantCulture), DateTimeKind.Unspecified); }
        internal static DateTime? Maybe(string ticks) { return ticks == null ? (DateTime?)null : Time(ticks); }

        internal static string Limited(string text, int most, string name)
        {
            if (text != null && text.Length > most) throw new ArgumentOutOfRangeException(name, "The text may have " + most + " characters.");
            return text;
        }
    }

    public class MonitoringAlert : OperationalDataObject
    {
        readonly Guid id;
        readonly string description;
        readonly string[] custom = new string[10];
        string owner, ticket;

        internal MonitoringAlert(Service service, string[] f)
        {
            this.service = service;
            id = new Guid(f[0]);
            Name = f[1];
            description = f[2];
            Category = (ManagementPackCategoryType)Enum.Parse(typeof(ManagementPackCategoryType), f[3] ?? "None");
            Severity = (ManagementPackAlertSeverity)int.Parse(f[4]);
            Priority = (ManagementPackWorkflowPriority)int.Parse(f[5]);
            ResolutionState = byte.Parse(f[6]);
            RepeatCount = int.Parse(f[7]);
            owner = f[8];
            ticket = f[9];
            ResolvedBy = f[10];
            LastModifiedBy = f[11];
            IsMonitorAlert = f[12] == "1";
            LastModified = Time(f[13]);
            TimeAdded = Time(f[14]);
            TimeRaised = Time(f[15]);
            TimeResolved = Maybe(f[16]);
            MonitoringObjectId = new Guid(f[17]);
            RuleId = new Guid(f[18]);
            MonitoringObjectDisplayName = f[19];
            MonitoringObjectPath = f[20];
            NetbiosComputerName = f[21];
            PrincipalName = f[22];
            MonitoringObjectInMaintenanceMode = f[23] == "1";
            Array.Copy(f, 24, custom, 0, custom.Length);
            Stop = f[34];
        }

        internal string Stop;

        public override Guid Id { get { return id; } }
        public string Name { get; private set; }
        public string Description
        {
            get
            {
                if (Stop != null) service.Ask("stop", Stop); // this value makes the program wait, end, or fail
                return description;
            }
        }
        public ManagementPackCategoryType Category { get; private set; }
        public ManagementPackAlertSeverity Severity { get; private set; }
        public ManagementPackWorkflowPriority Priority { get; private set; }
        public byte ResolutionState { get; set; }
        public int RepeatCount { get; private set; }
        public string Owner { get { return owner; } set { owner = Limited(value, 255, "Owner"); } }
        public string TicketId { get { return ticket; } set { ticket = Limited(value, 150, "TicketId"); } }
        public string ResolvedBy { get; private set; }
        public string LastModifiedBy { get; private set; }
        public bool IsMonitorAlert { get; private set; }
        public DateTime LastModified { get; private set; }
        public DateTime TimeAdded { get; private set; }
        public DateTime TimeRaised { get; private set; }
        public DateTime? TimeResolved { get; private set; }
        public Guid MonitoringObjectId { get; private set; }
        public Guid RuleId { get; private set; }
        public string MonitoringObjectDisplayName { get; private set; }
        public string MonitoringObjectPath { get; private set; }
        public string NetbiosComputerName { get; private set; }
        public string PrincipalName { get; private set; }
        public bool MonitoringObjectInMaintenanceMode { get; private set; }
        public string CustomField1 { get { return custom[0]; } set { custom[0] = Limited(value, 255, "CustomField1"); } }
        public string CustomField2 { get { return custom[1]; } set { custom[1] = Limited(value, 255, "CustomField2"); } }
        public string CustomField3 { get { return custom[2]; } set { custom[2] = Limited(value, 255, "CustomField3"); } }
        public string CustomField4 { get { return custom[3]; } set { custom[3] = Limited(value, 255, "CustomField4"); } }
        public string CustomField5 { get { return custom[4]; } set { custom[4] = Limited(value, 255, "CustomField5"); } }
        public string CustomField6 { get { return custom[5]; } set { custom[5] = Limited(value, 255, "CustomField6"); } }
        public string CustomField7 { get { return custom[6]; } set { custom[6] = Limited(value, 255, "CustomField7"); } }
        public string CustomField8 { get { return custom[7]; } set { custom[7] = Limited(value, 255, "CustomField8"); } }
        public string CustomField9 { get { return custom[8]; } set { custom[8] = Limited(value, 255, "CustomField9"); } }
        public string CustomField10 { get { return custom[9]; } set { custom[9] = Limited(value, 255, "CustomField10"); } }
        public Guid MonitoringRuleId { get { return RuleId; } }

        // The service has no values for these.
        public Guid ClassId { get; private set; }
        public Guid MonitoringClassId { get; private set; }
        public Guid ProblemId { get; private set; }
        public Guid? ConnectorId { get; private set; }
        public MonitoringAlertConnectorStatus ConnectorStatus { get; private set; }
        public string Context { get; private set; }
        public HealthState MonitoringObjectHealthState { get; private set; }
        public string MonitoringObjectName { get; private set; }
        public string MonitoringObjectFullName { get; private set; }
        public string NetbiosDomainName { get; private set; }
        public string SiteName { get; private set; }
        public DateTime StateLastModified { get; private set; }
        public DateTime TimeResolutionStateLastModified { get; private set; }
        public string TfsWorkItemId { get; private set; }
        public string TfsWorkItemOwner { get; private set; }

        internal List<string> Settable()
        {
            List<string> values = new List<string>(new string[] { id.ToString(), ResolutionState.ToString(), Owner, TicketId });
            values.AddRange(custom);
            return values;
        }

        public ReadOnlyCollection<MonitoringAlertHistory> GetMonitoringAlertHistory()
        {
            List<MonitoringAlertHistory> all = new List<MonitoringAlertHistory>();
            foreach (string[] f in service.Ask("history", id.ToString()))
                all.Add(new MonitoringAlertHistory { Id = new Guid(f[0]), ModifiedBy = f[1], Comments = f[2], TimeModified = Time(f[3]) });
            return new ReadOnlyCollection<MonitoringAlertHistory>(all);
        }
    }

    public class MonitoringEvent : OperationalDataObject
    {
        readonly Guid id;
        readonly string description;

        internal MonitoringEvent(Service service, string[] f)
        {
            this.service = service;
            id = new Guid(f[0]);
            Number = int.Parse(f[1]);
            PublisherName = f[2];
            Channel = f[3];
            LoggingComputer = f[4];
            LevelId = f[5] == null ? (int?)null : int.Parse(f[5]);
            User = f[6];
            description = f[7];
            EventData = f[8];
            Parameters = new ReadOnlyCollection<string>(new string[] { f[4], "\u00fc \"2\"" });
            TimeAdded = Time(f[9]);
            TimeGenerated = Time(f[10]);
            MonitoringObjectId = new Guid(f[11]);
            MonitoringObjectDisplayName = f[12];
        }

        public override Guid Id { get { return id; } }
        public int Number { get; private set; }
        public string PublisherName { get; private set; }
        public string Channel { get; private set; }
        public string LoggingComputer { get; private set; }
        public int? LevelId { get; private set; }
        public string User { get; private set; }
        public string EventData { get; private set; }
        public ReadOnlyCollection<string> Parameters { get; private set; }
        public DateTime TimeAdded { get; private set; }
        public DateTime TimeGenerated { get; private set; }
        public Guid MonitoringObjectId { get; private set; }
        public string MonitoringObjectDisplayName { get; private set; }
        public string Description // is made from the publisher's texts, which are not always there
        {
            get
            {
                if (description == null) throw new InvalidOperationException("The publisher " + PublisherName + " is not known.");
                return description;
            }
        }

        // The service has no values for these.
        public Guid OriginalId { get; private set; }
        public string Level { get; private set; }
        public string Category { get; private set; }
        public int? CategoryId { get; private set; }
        public Guid ClassId { get; private set; }
        public Guid MonitoringClassId { get; private set; }
        public string MonitoringObjectName { get; private set; }
        public string MonitoringObjectPath { get; private set; }
        public string MonitoringObjectFullName { get; private set; }
        public Guid MonitoringRuleId { get; private set; }
        public string MonitoringRuleDisplayName { get; private set; }
    }
}

namespace Microsoft.EnterpriseManagement.Administration
{
    public class ComputerHealthService
    {
        internal Service service;
        public Guid Id { get; internal set; }
        public string Name { get; internal set; }

        public ReadOnlyCollection<ManagementServer> GetFailoverManagementServers()
        {
            List<ManagementServer> all = new List<ManagementServer>();
            foreach (string[] f in service.Ask("failover", Id.ToString())) all.Add(new ManagementServer { Name = f[0] });
            return new ReadOnlyCollection<ManagementServer>(all);
        }
    }

    public class ManagementServer : ComputerHealthService { public bool IsGateway { get; internal set; } }

    public class PartialAgentManagedComputer
    {
        public Guid Id { get; internal set; }
        public string Name { get; internal set; }
        public string ManagementServerName { get; internal set; }
        public HealthState HealthState { get; internal set; }
        public bool ManuallyInstalled { get; internal set; }
        public bool ActiveDirectoryManaged { get; internal set; }
        public bool IsAvailable { get; internal set; }
    }

    public class AgentManagedComputer : ComputerHealthService { }

    // Three methods have one name, and differ in the types of their lists.
    public interface IAdministrationManagement
    {
        IList<ManagementServer> GetAllManagementServers();
        IList<AgentManagedComputer> GetAgentManagedComputers(IList<Guid> ids);
        IList<PartialAgentManagedComputer> GetPartialAgentManagedComputers();
        void SetManagementServer(IList<AgentManagedComputer> agents, ManagementServer primary);
        void SetManagementServer(IList<ManagementServer> gateways, ManagementServer primary, IList<ManagementServer> failover);
        void SetManagementServer(IList<AgentManagedComputer> agents, ManagementServer primary, IList<ManagementServer> failover);
    }

    class Administration : IAdministrationManagement
    {
        readonly Service service;
        internal Administration(Service service) { this.service = service; }

        IList<ManagementServer> IAdministrationManagement.GetAllManagementServers()
        {
            List<ManagementServer> all = new List<ManagementServer>();
            foreach (string[] f in service.Ask("servers")) all.Add(new ManagementServer { Name = f[0], IsGateway = f[1] == "1" });
            return new ReadOnlyCollection<ManagementServer>(all);
        }

        IList<AgentManagedComputer> IAdministrationManagement.GetAgentManagedComputers(IList<Guid> ids)
        {
            List<string> question = new List<string>(new string[] { "computers" });
            foreach (Guid id in ids) question.Add(id.ToString());
            List<AgentManagedComputer> all = new List<AgentManagedComputer>();
            foreach (string[] f in service.Ask(question.ToArray())) all.Add(new AgentManagedComputer { service = service, Id = new Guid(f[0]), Name = f[1] });
            return new ReadOnlyCollection<AgentManagedComputer>(all);
        }

        IList<PartialAgentManagedComputer> IAdministrationManagement.GetPartialAgentManagedComputers()
        {
            List<PartialAgentManagedComputer> all = new List<PartialAgentManagedComputer>();
            foreach (string[] f in service.Ask("agents"))
                all.Add(new PartialAgentManagedComputer
                {
                    Id = new Guid(f[0]), Name = f[1], ManagementServerName = f[2], HealthState = (HealthState)Enum.Parse(typeof(HealthState), f[3]),
                    ManuallyInstalled = f[4] == "1", ActiveDirectoryManaged = f[5] == "1", IsAvailable = f[6] == "1",
                });
            return new ReadOnlyCollection<PartialAgentManagedComputer>(all);
        }

        void IAdministrationManagement.SetManagementServer(IList<AgentManagedComputer> agents, ManagementServer primary) { throw new NotSupportedException(); }
        void IAdministrationManagement.SetManagementServer(IList<ManagementServer> gateways, ManagementServer primary, IList<ManagementServer> failover) { throw new NotSupportedException(); }

        void IAdministrationManagement.SetManagementServer(IList<AgentManagedComputer> agents, ManagementServer primary, IList<ManagementServer> failover)
        {
            if (agents.Count == 0) throw new ArgumentOutOfRangeException("agentManagedComputers");
            if (failover == null) throw new ArgumentNullException("failoverManagementServers");
            List<string> question = new List<string>(new string[] { "parents", primary.Name, "" });
            foreach (ManagementServer s in failover) question[2] += (question[2] == "" ? "" : ",") + s.Name;
            foreach (AgentManagedComputer a in agents) question.Add(a.Id.ToString());
            service.Ask(question.ToArray());
        }
    }
}
