// scomsdk reads and changes data in System Center Operations Manager, through the SDK that is installed with
// SCOM's console.
//
// scomconnector starts it with the SDK's folder as its argument, and stops it by closing its standard input.
// A request is one line: a JSON array of strings. The response is one line {...} for each row, and then a
// final line: +{...} for success, or -{...} for failure. Sdk.Do lists the requests.
//
// The program finds all parts of the SDK by name at run time. So one program serves SCOM 2012 to 2025, and it
// can be built without SCOM:
//
//     %WINDIR%\Microsoft.NET\Framework64\v4.0.30319\csc.exe /out:scomsdk.exe scomsdk.cs
using System;
using System.Collections;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Reflection;
using System.Runtime.Versioning;
using System.Security;
using System.Text;
using System.Threading;

[assembly: AssemblyTitle("scomconnector: SCOM's SDK")]
[assembly: AssemblyProduct("scomconnector")]
[assembly: AssemblyVersion("1.0.0.0")]
// Without this attribute, .NET applies its defaults of 2010, which allow at most TLS 1.0.
[assembly: TargetFramework(".NETFramework,Version=v4.8")]

static class Program
{
    static readonly UTF8Encoding Utf8 = new UTF8Encoding(false);
    static readonly Queue<string> requests = new Queue<string>(); // guarded by its own lock
    static TextWriter answers;

    static int Main(string[] args)
    {
        English();
        answers = new StreamWriter(Console.OpenStandardOutput(), Utf8, 1 << 16) { AutoFlush = false, NewLine = "\n" };
        Console.SetOut(TextWriter.Null); // keeps the SDK's own output out of the responses
        new Thread(Receive) { IsBackground = true }.Start();
        if (args.Length > 0) Library.Folder = args[0];
        AppDomain.CurrentDomain.AssemblyResolve += delegate(object sender, ResolveEventArgs a) { return Library.FromFolder(new AssemblyName(a.Name).Name); };
        Sdk sdk = new Sdk(answers);
        for (; ; )
        {
            StringBuilder last = new StringBuilder("+");
            try { sdk.Do(Json.Strings(Next()), last); }
            catch (Exception e)
            {
                last.Length = 0;
                last.Append("-{\"step\":");
                Json.Text(last, sdk.Step);
                last.Append(",\"exceptions\":");
                Json.Exceptions(last, e);
                last.Append('}');
            }
            try
            {
                answers.WriteLine(last);
                answers.Flush();
            }
            catch (IOException) { return 1; } // scomconnector has closed the pipe
        }
    }

    // English keeps the machine's regional settings from changing the SDK's behaviour. The language of
    // display names is set separately, in Connect.
    static void English()
    {
        CultureInfo english = new CultureInfo("en-US", false);
        Thread.CurrentThread.CurrentCulture = english;
        CultureInfo.DefaultThreadCurrentCulture = english;
    }

    // Receive reads requests in a separate thread, so that the program exits with its parent even if a call
    // to the SDK hangs.
    static void Receive()
    {
        try
        {
            TextReader input = new StreamReader(Console.OpenStandardInput(), Utf8, false, 1 << 16);
            for (string line; (line = input.ReadLine()) != null; )
                lock (requests)
                {
                    requests.Enqueue(line);
                    Monitor.Pulse(requests);
                }
        }
        catch (IOException) { }
        Environment.Exit(0);
    }

    static string Next()
    {
        lock (requests)
        {
            while (requests.Count == 0) Monitor.Wait(requests);
            return requests.Dequeue();
        }
    }
}
