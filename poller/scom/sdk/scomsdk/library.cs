// Library loads the SDK's assemblies, and finds types in them.
static class Library
{
    const string Ns = "Microsoft.EnterpriseManagement.";

    public static string Folder = "";
    static List<Assembly> assemblies; // null until they are loaded

    // Load loads the SDK from Folder, or else from the global assembly cache, where SCOM's console registers
    // it. Which assembly holds a type differs between versions, so it loads all of the SDK's assemblies that
    // the main one refers to.
    public static void Load()
    {
        if (assemblies != null) return;
        const string main = Ns + "OperationsManager", registered = ", Version=7.0.5000.0, Culture=neutral, PublicKeyToken=31bf3856ad364e35";
        List<Assembly> all = new List<Assembly>();
        all.Add(FromFolder(main) ?? Assembly.Load(main + registered));
        foreach (AssemblyName other in all[0].GetReferencedAssemblies())
        {
            if (!other.Name.StartsWith(Ns, StringComparison.Ordinal)) continue;
            try { all.Add(FromFolder(other.Name) ?? Assembly.Load(other)); }
            catch (FileNotFoundException) { if (other.Name == Ns + "Core") throw; } // only Core is always needed
        }
        assemblies = all;
    }

    public static Assembly FromFolder(string name)
    {
        string path = Path.Combine(Folder, name + ".dll");
        return File.Exists(path) ? Assembly.LoadFrom(path) : null;
    }

    // Find returns a type of the SDK or of the namespace System. NAME[] stands for IList<NAME>, NAME? for
    // Nullable<NAME>, and NAME<TYPE> for a generic type.
    public static Type Find(string name)
    {
        if (name.EndsWith("[]", StringComparison.Ordinal)) return typeof(IList<>).MakeGenericType(Find(name.Substring(0, name.Length - 2)));
        if (name.EndsWith("?", StringComparison.Ordinal)) return typeof(Nullable<>).MakeGenericType(Find(name.Substring(0, name.Length - 1)));
        string[] parts = name.Split('<', '>');
        if (parts.Length > 1) return Find(parts[0] + "`1").MakeGenericType(Find(parts[1]));
        Type type = typeof(object).Assembly.GetType("System." + name, false);
        for (int i = 0; type == null && i < assemblies.Count; i++) type = assemblies[i].GetType(Ns + name, false);
        if (type == null) throw new MissingMemberException("this SDK has no type " + Ns + name);
        return type;
    }

    public static IList NewList(string item) { return (IList)Activator.CreateInstance(typeof(List<>).MakeGenericType(Find(item))); }

    // PropertyOf returns the readable property with the given name, ignoring case, or null. A property of a
    // derived type hides one of its base type.
    public static PropertyInfo PropertyOf(Type type, string name)
    {
        for (Type t = type; t != null; t = t.BaseType)
            foreach (PropertyInfo p in t.GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly))
                if (string.Equals(p.Name, name, StringComparison.OrdinalIgnoreCase) && p.GetIndexParameters().Length == 0 && p.GetGetMethod() != null)
                    return p;
        return null;
    }
}

// Member is a constructor, method or property of the SDK, identified by its exact parameter types. It is
// resolved by reflection at its first use.
class Member
{
    public enum Kind { Constructor, Method, Getter, Setter }

    // Need names the features that do not work without this member.
    public readonly string Need;
    readonly Kind kind;
    // gives is the result type, and owner the declaring type. The name of a generic method is NAME<TYPE>.
    readonly string gives, owner, name;
    // takes holds the parameter types.
    readonly string[] takes;
    MethodBase found;

    public Member(string need, Kind kind, string gives, string owner, string name, string[] takes)
    {
        Need = need;
        this.kind = kind;
        this.gives = gives;
        this.owner = owner;
        this.name = name;
        this.takes = takes;
    }

    public object New(params object[] args) { return Call(null, args); }

    // Call invokes the member. on is the receiver, or null for a constructor or a static member.
    public object Call(object on, params object[] args)
    {
        MethodBase m = Resolve();
        try { return kind == Kind.Constructor ? ((ConstructorInfo)m).Invoke(args) : m.Invoke(on, args); }
        catch (TargetInvocationException e) { throw e.InnerException; }
    }

    // SetText converts value to the property's type, and sets the property.
    public void SetText(object on, string value)
    {
        Call(on, Convert.ChangeType(value, Resolve().GetParameters()[0].ParameterType, CultureInfo.InvariantCulture));
    }

    // Resolve finds the member without calling it. It throws if this version of the SDK lacks the member.
    public MethodBase Resolve()
    {
        if (found != null) return found;
        Type[] parameters = Array.ConvertAll<string, Type>(takes, Library.Find);
        foreach (MethodBase m in Candidates(Library.Find(owner)))
            if (m != null && Takes(m, parameters) && (kind == Kind.Constructor || Gives(((MethodInfo)m).ReturnType))) return found = m;
        throw new MissingMemberException("this SDK has no " + this);
    }

    IEnumerable<MethodBase> Candidates(Type type)
    {
        if (kind == Kind.Constructor) return type.GetConstructors();
        if (kind == Kind.Method) return Methods(type);
        PropertyInfo p = Library.PropertyOf(type, name);
        return new MethodBase[] { p == null ? null : kind == Kind.Getter ? p.GetGetMethod() : p.GetSetMethod() };
    }

    IEnumerable<MethodBase> Methods(Type type)
    {
        string[] parts = name.Split('<', '>');
        List<Type> types = new List<Type>(type.GetInterfaces());
        types.Insert(0, type); // an interface's GetMethods omits inherited methods, so search all interfaces too
        List<MethodBase> all = new List<MethodBase>();
        foreach (Type t in types)
            foreach (MethodInfo m in t.GetMethods())
            {
                if (m.Name != parts[0] || m.IsGenericMethodDefinition != parts.Length > 1) continue;
                try { all.Add(m.IsGenericMethodDefinition ? m.MakeGenericMethod(Library.Find(parts[1])) : m); }
                catch (ArgumentException) { } // an overload whose constraints exclude this type argument
            }
        return all;
    }

    static bool Takes(MethodBase m, Type[] parameters)
    {
        ParameterInfo[] has = m.GetParameters();
        if (has.Length != parameters.Length) return false;
        for (int i = 0; i < has.Length; i++)
            if (has[i].ParameterType != parameters[i]) return false;
        return true;
    }

    // Gives reports whether result is the expected result type. Any sequence is accepted in place of a list,
    // because results are only iterated.
    bool Gives(Type result)
    {
        Type wanted = Library.Find(gives);
        if (gives.EndsWith("[]", StringComparison.Ordinal)) wanted = typeof(IEnumerable<>).MakeGenericType(wanted.GetGenericArguments());
        return wanted.IsAssignableFrom(result);
    }

    public override string ToString()
    {
        string parameters = "(" + string.Join(", ", takes) + ")";
        switch (kind)
        {
            case Kind.Constructor: return "constructor " + owner + parameters;
            case Kind.Method: return "method " + owner + "." + name + parameters + " that returns " + gives;
            case Kind.Getter: return "property " + owner + "." + name + " of type " + gives;
            default: return "writable property " + owner + "." + name + " of type " + takes[0];
        }
    }
}
