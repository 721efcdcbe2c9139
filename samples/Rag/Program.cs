using System.Text;
using MiniMilvus.Rag;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Terminal;
using Spectre.Console;

if (args.Contains("--mcp"))
{
    // Even usage text must stay off standard output. The protocol writes to the underlying stream.
    Console.SetOut(Console.Error);
}
return args is [FolderEmbedding.Option, var documents, var file]
    ? await FolderEmbedding.RunAsync(UserPath.ExpandHome(documents), UserPath.ExpandHome(file), Console.Error)
    : await RagOptions.Command(DefaultDataFolder(), RunAsync).Parse(args).InvokeAsync();

// In a checkout its own data folder, which git ignores; elsewhere an existing store in the working folder, or the user's.
static string DefaultDataFolder()
{
    var local = Path.GetFullPath(Path.Combine("data", "rag"));
    var user = Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify);
    var isStore = Directory.Exists(Path.Combine(local, "server")) || Directory.Exists(Path.Combine(local, "dropped"));
    return RagOptions.Checkout is { } root ? Path.Combine(root, "data", "rag") : isStore ? local : Path.Combine(user, "minimilvus-rag");
}

static async Task<int> RunAsync(RagOptions options, CancellationToken ct)
{
    var plain = options.Plain || options.Mcp || Console.IsOutputRedirected || Console.IsInputRedirected;
    if (plain)
    {
        Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
    }
    IScreen screen = plain ? new PlainScreen(options.Mcp ? Console.Error : Console.Out, Console.In) : new RichScreen(AnsiConsole.Console);
    try
    {
        return await new RagApplication(options, screen).RunAsync(ct);
    }
    catch (OperationCanceledException) when (ct.IsCancellationRequested)
    {
        return 130;
    }
    catch (Exception e) when (UserErrors.IsExpected(e))
    {
        screen.Error(UserErrors.MessageOf(e));
        return 1;
    }
}
