// Stand-in for Microsoft.EnterpriseManagement.Core.dll: the public names that a client touches, with insides of its own. It speaks to a
// Go test that plays the Data Access Service, at the port where the real one listens.
using System;
using System.Collections;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Net.Sockets;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Security;
using System.Text;

[assembly: AssemblyVersion("7.0.5000.0")]
[assembly: AssemblyFileVersion("7.2.11719.0")]

namespace Microsoft.EnterpriseManagement.Common
{
    public enum CacheMode { None, Configuration, ManagementPacks }
    public enum TraversalDepth { OneLevel, Recursive }

    public abstract class ConnectionSettings
    {
        protected ConnectionSettings() { ThreeLetterWindowsLanguageName = CultureInfo.CurrentCulture.ThreeLetterWindowsLanguageName; }
        public string UserName { get; set; }
        public string Domain { get; set; }
        public SecureString Password { get; set; }
        public string ThreeLetterWindowsLanguageName { get; set; }
        public CacheMode CacheMode { get; set; }
    }

    public class ObjectQueryOptions
    {
        public static readonly ObjectQueryOptions Default = new ObjectQueryOptions();
    }

    public class EnterpriseManagementException : Exception
    {
        public EnterpriseManagementException(string message, Exception inner) : base(message, inner) { }
    }
    public class ServerDisconnectedException : EnterpriseManagementException { public ServerDisconnectedException(string m, Exception e) : base(m, e) { } }
    public class ServiceNotRunningException : EnterpriseManagementException { public ServiceNotRunningException(string m, Exception e) : base(m, e) { } }
    public class UnknownDatabaseException : EnterpriseManagementException { public UnknownDatabaseException(string m, Exception e) : base(m, e) { } }
    public class DatabaseUnavailableException : EnterpriseManagementException { public DatabaseUnavailableException(string m, Exception e) : base(m, e) { } }
    public class ConcurrentUpdateException : EnterpriseManagementException { public ConcurrentUpdateException(string m, Exception e) : base(m, e) { } }
    public class ObjectNotFoundException : EnterpriseManagementException { public ObjectNotFoundException(string m, Exception e) : base(m, e) { } }
    public class InvalidCriteriaException : EnterpriseManagementException { public InvalidCriteriaException(string m, Exception e) : base(m, e) { } }
    public class AlertMonitorUnhealthyException : EnterpriseManagementException { public AlertMonitorUnhealthyException(string m, Exception e) : base(m, e) { } }
    public class UnauthorizedAccessEnterpriseManagementException : EnterpriseManagementException
    {
        public UnauthorizedAccessEnterpriseManagementException(string m, Exception e) : base(m, e) { }
    }

    public interface IObjectReader<T> : IEnumerable<T> { int Count { get; } }

    public class EnterpriseManagementObject
    {
        internal Guid id;
        protected internal bool available;
        public virtual Guid Id { get { return id; } }
        public string DisplayName { get; internal set; }
        public string FullName { get; internal set; }
        public EnterpriseManagementGroup ManagementGroup { get; internal set; }
    }

    public class EnterpriseManagementObjectGenericCriteria
    {
        public EnterpriseManagementObjectGenericCriteria(string criteria) { Criteria = criteria; }
        public string Criteria { get; private set; }
    }

    // Service is the connection to the Go test: a line for each question, any number of lines that begin with a blank, and a last one.
    public class Service
    {
        readonly string server, user, password, language;
        TextReader input;
        TextWriter output;
        string[] greeting;

        public Service(string server, string user, SecureString secret, string language)
        {
            this.server = server;
            this.language = language;
            this.user = user;
            password = secret == null ? null : Clear(secret);
            Console.WriteLine("{\"SDK\": \"chatter on standard output about " + user + " " + password + "\"}");
            Open();
        }

        static string Clear(SecureString secret)
        {
            IntPtr p = Marshal.SecureStringToBSTR(secret);
            try { return Marshal.PtrToStringBSTR(p); }
            finally { Marshal.ZeroFreeBSTR(p); }
        }

        public string[] Greeting { get { return greeting; } }
        public bool IsOpen { get { return input != null; } }

        Service(string server) { this.server = server; }

        // Await waits for the result of a task. The server reports that by itself, so the connection is free meanwhile.
        public List<string[]> Await(params string[] task)
        {
            Service callback = new Service(server);
            callback.Dial();
            using (callback.input) return callback.Ask(task);
        }

        void Dial()
        {
            try
            {
                NetworkStream stream = new TcpClient(server, 5724).GetStream();
                input = new StreamReader(stream, new UTF8Encoding(false), false, 1 << 16);
                output = new StreamWriter(stream, new UTF8Encoding(false)) { NewLine = "\n" };
            }
            catch (SocketException e)
            {
                throw new Common.ServiceNotRunningException("The Data Access service is either not running or not yet initialized. Check the event log for more information.", e);
            }
        }

        public void Open()
        {
            Dial();
            try { greeting = Ask("connect", user, password, System.Diagnostics.Process.GetCurrentProcess().Id.ToString(), language)[0]; }
            catch (Exception) { input = null; throw; }
        }

        public List<string[]> Ask(params string[] question)
        {
            lock (this) return Exchange(question);
        }

        List<string[]> Exchange(string[] question)
        {
            List<string[]> rows = new List<string[]>();
            if (input == null) throw Lost(null);
            try
            {
                output.WriteLine(Join(question));
                output.Flush();
                for (; ; )
                {
                    string line = input.ReadLine();
                    if (line == null) throw new IOException("closed");
                    if (line[0] == ' ') { rows.Add(Split(line.Substring(1))); continue; }
                    if (line[0] == '+') return rows;
                    throw Made(Split(line.Substring(1)), 0);
                }
            }
            catch (IOException e)
            {
                input = null;
                throw Lost(e);
            }
        }

        static Exception Lost(Exception inner)
        {
            return new Common.ServerDisconnectedException("The client has been disconnected from the server. Please call ManagementGroup.Reconnect() to reestablish the connection.", inner);
        }

        // Made makes an exception and those within it of names and messages in turn.
        static Exception Made(string[] f, int at)
        {
            if (at >= f.Length) return null;
            Type type = typeof(Service).Assembly.GetType("Microsoft.EnterpriseManagement.Common." + f[at]) ?? Type.GetType("System." + f[at]) ?? typeof(Exception);
            return (Exception)Activator.CreateInstance(type, f[at + 1], Made(f, at + 2));
        }

        static string Join(string[] fields)
        {
            string[] all = new string[fields.Length];
            for (int i = 0; i < all.Length; i++)
                all[i] = fields[i] == null ? "\\N" : fields[i].Replace("\\", "\\\\").Replace("\t", "\\t").Replace("\n", "\\n").Replace("\r", "\\r");
            return string.Join("\t", all);
        }

        static string[] Split(string line)
        {
            string[] all = line.Split('\t');
            for (int i = 0; i < all.Length; i++)
                if (all[i] == "\\N") all[i] = null;
                else if (all[i].IndexOf('\\') >= 0)
                    all[i] = all[i].Replace("\\\\", "\u0001").Replace("\\t", "\t").Replace("\\n", "\n").Replace("\\r", "\r").Replace("\u0001", "\\");
            return all;
        }
    }
}

namespace Microsoft.EnterpriseManagement.Configuration
{
    public class ManagementPackClassCriteria
    {
        public ManagementPackClassCriteria(string criteria) { Criteria = criteria; }
        public string Criteria { get; private set; }
    }
    public class ManagementPack
    {
        public string Name { get; internal set; }
        public bool Sealed { get; internal set; }
    }
    public abstract class ManagementPackItem
    {
        internal ManagementPack pack;
        public ManagementPack GetManagementPack() { return pack; }
    }
    public abstract class ManagementPackElement : ManagementPackItem
    {
        public string Name { get; internal set; }
        public string DisplayName { get; internal set; }
    }
    public class ManagementPackElementReference<T> where T : ManagementPackElement { public Guid Id { get; internal set; } }
    public class ManagementPackClass : ManagementPackElement { }
    public class ManagementPackMonitor : ManagementPackElement { public ManagementPackElementReference<ManagementPackClass> Target { get; internal set; } }
    public class ManagementPackRule : ManagementPackElement { public ManagementPackElementReference<ManagementPackClass> Target { get; internal set; } }
    public class ManagementPackKnowledgeArticle : ManagementPackItem
    {
        public bool Visible { get; internal set; }
        public string LanguageCode { get; internal set; }
        public string MamlContent { get; internal set; }
        public string HtmlContent { get; internal set; }
    }

    public enum HealthState { Uninitialized, Success, Warning, Error }
    public enum ManagementPackAlertSeverity { Information, Warning, Error, MatchMonitorHealth }
    public enum ManagementPackWorkflowPriority { Low, Normal, High }
    public enum ManagementPackCategoryType
    {
        PerformanceCollection, Operations, EventCollection, StateCollection, SoftwareAndUpdates, Alert, System, Custom, AvailabilityHealth, PerformanceHealth,
        ConfigurationHealth, SecurityHealth, Discovery, Notification, DSIntegration, ConnectorFramework, ExceptionMonitoring, Maintenance, None
    }
}

namespace Microsoft.EnterpriseManagement
{
    using Common;
    using Configuration;

    public interface IEntityTypeManagement
    {
        IList<ManagementPackClass> GetClasses(ManagementPackClassCriteria criteria);
        ManagementPackClass GetClass(Guid id);
    }

    public interface IMonitoringConfigurationManagement { ManagementPackMonitor GetMonitor(Guid id); ManagementPackRule GetRule(Guid id); }

    public interface IKnowledgeManagement { IList<ManagementPackKnowledgeArticle> GetKnowledgeArticles(Guid id); }

    public interface IEntityObjectsManagement
    {
        T GetObject<T>(Guid id, ObjectQueryOptions queryOptions) where T : EnterpriseManagementObject;
        IObjectReader<T> GetObjectReader<T>(ManagementPackClass managementPackClass, ObjectQueryOptions queryOptions) where T : EnterpriseManagementObject;
        IObjectReader<T> GetObjectReader<T>(ICollection<Guid> ids, ObjectQueryOptions queryOptions) where T : EnterpriseManagementObject;
        IObjectReader<T> GetObjectReader<T>(EnterpriseManagementObjectGenericCriteria criteria, ObjectQueryOptions queryOptions) where T : EnterpriseManagementObject;
        IObjectReader<T> GetObjectReader<T>(EnterpriseManagementObjectGenericCriteria criteria, ManagementPackClass type, ObjectQueryOptions queryOptions) where T : EnterpriseManagementObject;
    }

    public class EnterpriseManagementConnectionSettings : ConnectionSettings
    {
        public EnterpriseManagementConnectionSettings(string serverName) { ServerName = serverName; }
        public string ServerName { get; private set; }
    }

    public class EnterpriseManagementGroup
    {
        public Service service;

        protected EnterpriseManagementGroup(EnterpriseManagementConnectionSettings s)
        {
            string user = s.Password == null ? null : s.Domain == null ? s.UserName : s.Domain + "\\" + s.UserName;
            service = new Service(s.ServerName, user, s.Password, s.ThreeLetterWindowsLanguageName);
        }

        public bool IsConnected { get { return service.IsOpen; } }
        public string Name { get { return service.Greeting[0]; } }
        public Guid Id { get { return new Guid(service.Greeting[1]); } }
        public Version Version { get { return new Version(service.Greeting[2]); } }
        public IEntityTypeManagement EntityTypes { get { return new Types(service); } }
        public IMonitoringConfigurationManagement Monitoring { get { return new Monitors(service); } }
        public IEntityObjectsManagement EntityObjects { get { return new Objects(this); } }
        public IKnowledgeManagement Knowledge { get { return new Articles(service); } }
        public void Reconnect() { service.Open(); }
    }

    class Types : IEntityTypeManagement
    {
        readonly Service service;
        internal Types(Service service) { this.service = service; }

        static readonly Dictionary<Guid, string> targets = new Dictionary<Guid, string>();

        internal static ManagementPackElementReference<ManagementPackClass> Refer(string displayName)
        {
            Guid id = Guid.NewGuid();
            targets[id] = displayName;
            return new ManagementPackElementReference<ManagementPackClass> { Id = id };
        }

        ManagementPackClass IEntityTypeManagement.GetClass(Guid id) { return new ManagementPackClass { Name = "Some.Class", DisplayName = targets[id] }; }

        IList<ManagementPackClass> IEntityTypeManagement.GetClasses(ManagementPackClassCriteria criteria)
        {
            service.Ask("classes");
            foreach (string name in new string[] { "System.Group", "System.Computer" })
                if (criteria.Criteria == "Name = '" + name + "'") return new ManagementPackClass[] { new ManagementPackClass { Name = name } };
            throw new InvalidCriteriaException("unknown class: " + criteria.Criteria, null);
        }
    }

    public class Monitors : IMonitoringConfigurationManagement
    {
        readonly Service service;
        public Monitors(Service service) { this.service = service; }

        ManagementPackMonitor IMonitoringConfigurationManagement.GetMonitor(Guid id)
        {
            string[] f = service.Ask("monitor", id.ToString())[0];
            return new ManagementPackMonitor { DisplayName = f[0], Name = f[1], pack = new ManagementPack { Name = f[2] }, Target = Types.Refer(f[3]) };
        }

        ManagementPackRule IMonitoringConfigurationManagement.GetRule(Guid id)
        {
            string[] f = service.Ask("rule", id.ToString())[0];
            return new ManagementPackRule { DisplayName = f[0], Name = f[1], pack = new ManagementPack { Name = f[2] }, Target = Types.Refer(f[3]) };
        }
    }

    class Articles : IKnowledgeManagement
    {
        readonly Service service;
        internal Articles(Service service) { this.service = service; }

        IList<ManagementPackKnowledgeArticle> IKnowledgeManagement.GetKnowledgeArticles(Guid id)
        {
            return service.Ask("knowledge", id.ToString()).ConvertAll(f => new ManagementPackKnowledgeArticle
            {
                pack = new ManagementPack { Sealed = f[0] == "1" }, Visible = f[1] == "1", LanguageCode = f[2], MamlContent = f[3], HtmlContent = f[4]
            });
        }
    }

    public class Objects : IEntityObjectsManagement
    {
        readonly EnterpriseManagementGroup group;
        public Objects(EnterpriseManagementGroup group) { this.group = group; }

        T Make<T>(Guid id, string name) where T : EnterpriseManagementObject
        {
            T made = (T)Activator.CreateInstance(typeof(T), true);
            made.id = id;
            made.DisplayName = name;
            made.ManagementGroup = group;
            return made;
        }

        T IEntityObjectsManagement.GetObject<T>(Guid id, ObjectQueryOptions queryOptions)
        {
            if (queryOptions == null) throw new ArgumentNullException("queryOptions");
            T found = Make<T>(id, null);
            found.available = group.service.Ask("object", id.ToString())[0][0] == "1";
            return found;
        }

        // Instances are those of a class within the object with this id; empty: anywhere.
        public List<T> Instances<T>(ManagementPackClass type, string container, bool recursive) where T : EnterpriseManagementObject
        {
            return group.service.Ask("instances", type.Name, container, recursive ? "1" : "0").ConvertAll(f => Make<T>(new Guid(f[0]), f[1]));
        }

        IObjectReader<T> IEntityObjectsManagement.GetObjectReader<T>(ManagementPackClass managementPackClass, ObjectQueryOptions queryOptions)
        {
            if (queryOptions == null) throw new ArgumentNullException("queryOptions");
            Reader<T> all = new Reader<T>();
            all.AddRange(Instances<T>(managementPackClass, "", true));
            return all;
        }

        IObjectReader<T> IEntityObjectsManagement.GetObjectReader<T>(ICollection<Guid> ids, ObjectQueryOptions queryOptions) { throw new NotSupportedException(); }

        IObjectReader<T> IEntityObjectsManagement.GetObjectReader<T>(EnterpriseManagementObjectGenericCriteria criteria, ObjectQueryOptions queryOptions) { throw new NotSupportedException(); }

        IObjectReader<T> IEntityObjectsManagement.GetObjectReader<T>(EnterpriseManagementObjectGenericCriteria criteria, ManagementPackClass type, ObjectQueryOptions queryOptions)
        {
            Reader<T> all = new Reader<T>();
            foreach (string[] f in group.service.Ask("groups", criteria.Criteria)) all.Add(Make<T>(new Guid(f[0]), f[1]));
            return all;
        }
    }

    class Reader<T> : List<T>, IObjectReader<T> { }
}
