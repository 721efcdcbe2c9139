using System.Globalization;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.World;
using Xunit.MicrosoftTestingPlatform;
using Terminal = System.Console;

namespace MiniMilvus.Simulation.Console;

/// <summary>
/// Runs worlds in a process of their own: the simulation holds the thread pool still, which a test host does not survive; and two
/// processes that agree on a trace prove more than one. With "serve" it takes one order after the other from its input, so that many
/// tests pay for one start.
/// </summary>
internal static class Program
{
    /// <summary>Begins the line that ends an answer; the exit code follows.</summary>
    public const string AnswerEnd = "== exit code ";

    public static int Main(string[] args)
    {
        // A command starts with its name, and the arguments of a test run with an option.
        if (args is [['-', '-', ..] and not "--help", ..])
        {
            return TestPlatformTestFramework.RunAsync(args, SelfRegisteredExtensions.AddSelfRegisteredExtensions).GetAwaiter().GetResult();
        }

        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        return args is ["serve"] ? Serve() : new Verbs().Run(args);
    }

    private static int Serve()
    {
        while (Terminal.ReadLine() is { } order)
        {
            var code = 1;
            try
            {
                code = new Verbs().Run(order.Split('\t'));
            }
            catch (Exception e)
            {
                Terminal.WriteLine(e);
            }

            Happened.Shared.Clear();
            FaultTable.Shared.Clear();
            GC.Collect(); // What is left of a world would be looked through again and again in the next ones.
            Terminal.WriteLine($"{AnswerEnd}{code}");
        }

        return 0;
    }
}
