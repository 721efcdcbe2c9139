using MiniMilvus.Course;
using MiniMilvus.Course.Checking;
using MiniMilvus.Course.Real;
using MiniMilvus.Course.Sentences;

const string Usage = """
    Usage: dotnet run -c Release --project course/Sentences -- DIR

    Runs your database of chapter 14 on the files in DIR, with real sentence embeddings.
      --solution   run the reference solution instead
      --start K    use the solution for the chapters before K
    """;
const string Kind = "sentences";

try
{
    var arguments = new Arguments(args, "--solution", "--start");
    var (folder, start) = (arguments.Operand, arguments.Start);
    using var machine = new RealMachine(folder);
    if ((machine.Values["kind"] ??= Kind) != Kind)
    {
        throw new UsageException($"expected a new folder or one of this program, found {folder}, which the run command has created");
    }

    // Only the log has a fence. The sealed files have none, so a second process must be kept out.
    using var only = File.Open(Path.Combine(folder, "owner"), FileMode.Create, FileAccess.Write);
    using var model = new EmbeddingModel();
    return machine.Run(() => new Shell(machine, new Parts(Parts.Starter, n => n >= start), model, Console.Out).RunAsync(Console.In));
}
catch (UsageException e)
{
    Console.Error.WriteLine($"sentences: {e.Message}\n\n{Usage}");
    return 2;
}
catch (Exception e)
{
    Console.WriteLine($"Stopped. {Errors.Describe(e)}");
    return 1;
}
