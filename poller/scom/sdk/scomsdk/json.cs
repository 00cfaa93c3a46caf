// Json implements the part of JSON that this program needs. The writers of .NET Framework need further
// assemblies, and have their own format for dates.
static class Json
{
    // Exceptions writes e and its inner exceptions as an array.
    public static void Exceptions(StringBuilder b, Exception e)
    {
        const int most = 10;
        b.Append('[');
        for (int i = 0; e != null && i < most; e = e.InnerException, i++)
        {
            b.Append(i == 0 ? "{\"type\":" : ",{\"type\":");
            Text(b, e.GetType().Name);
            b.Append(",\"message\":");
            Text(b, e.Message);
            b.Append('}');
        }
        b.Append(']');
    }

    public static void Value(StringBuilder b, object v)
    {
        if (v == null) b.Append("null");
        else if (v is string) Text(b, (string)v);
        else if (v is bool) b.Append((bool)v ? "true" : "false");
        else if (v is DateTime) Time(b, (DateTime)v);
        else if (!(v is Enum) && (v is int || v is byte || v is long || v is short || v is uint))
            b.Append(((IConvertible)v).ToString(CultureInfo.InvariantCulture));
        else if (v is IEnumerable)
        {
            b.Append('[');
            foreach (object o in (IEnumerable)v)
            {
                if (b[b.Length - 1] != '[') b.Append(',');
                Value(b, o);
            }
            b.Append(']');
        }
        else Text(b, Convert.ToString(v, CultureInfo.InvariantCulture));
    }

    // Time writes a time as 2026-01-02T03:04:05.0000000Z. All of the SDK's times are UTC, although their Kind
    // is not Utc, so they must not be converted.
    static void Time(StringBuilder b, DateTime t)
    {
        Digits(b.Append('"'), t.Year, 1000);
        Digits(b.Append('-'), t.Month, 10);
        Digits(b.Append('-'), t.Day, 10);
        Digits(b.Append('T'), t.Hour, 10);
        Digits(b.Append(':'), t.Minute, 10);
        Digits(b.Append(':'), t.Second, 10);
        Digits(b.Append('.'), (int)(t.Ticks % TimeSpan.TicksPerSecond), 1000000);
        b.Append("Z\"");
    }

    // Digits writes n with leading zeros. first is the place value of the first digit, such as 1000 for four
    // digits.
    static void Digits(StringBuilder b, int n, int first)
    {
        for (; first > 0; first /= 10) b.Append((char)('0' + n / first % 10));
    }

    // Text writes a JSON string in printable ASCII, so that code pages and line endings do not matter.
    public static void Text(StringBuilder b, string s)
    {
        b.Append('"');
        int plain = 0; // start of the characters before i that are not written yet
        for (int i = 0; i < s.Length; i++)
        {
            char c = s[i];
            if (c >= ' ' && c < 0x7f && c != '"' && c != '\\') continue;
            b.Append(s, plain, i - plain);
            plain = i + 1;
            if (c == '"' || c == '\\') b.Append('\\').Append(c);
            else if (char.IsHighSurrogate(c) && i + 1 < s.Length && char.IsLowSurrogate(s[i + 1]))
            {
                b.Append("\\u").Append(((int)c).ToString("x4")).Append("\\u").Append(((int)s[++i]).ToString("x4"));
                plain = i + 1;
            }
            else b.Append("\\u").Append((char.IsSurrogate(c) ? 0xfffd : (int)c).ToString("x4")); // a lone surrogate becomes U+FFFD
        }
        b.Append(s, plain, s.Length - plain).Append('"');
    }

    // Strings parses a JSON array of strings.
    public static List<string> Strings(string line)
    {
        List<string> all = new List<string>();
        StringBuilder b = null;
        for (int i = 0; i < line.Length; i++)
        {
            char c = line[i];
            if (b == null) { if (c == '"') b = new StringBuilder(); }
            else if (c == '"') { all.Add(b.ToString()); b = null; }
            else if (c != '\\') b.Append(c);
            else
                switch (c = line[++i])
                {
                    case 'u': b.Append((char)ushort.Parse(line.Substring(i + 1, 4), NumberStyles.HexNumber, CultureInfo.InvariantCulture)); i += 4; break;
                    case 'n': b.Append('\n'); break;
                    case 'r': b.Append('\r'); break;
                    case 't': b.Append('\t'); break;
                    case 'b': b.Append('\b'); break;
                    case 'f': b.Append('\f'); break;
                    default: b.Append(c); break;
                }
        }
        return all;
    }
}
