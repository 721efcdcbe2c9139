using System.Text;
using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Terminal;
using Spectre.Console;

return args is [FolderEmbedding.Option, var documents, var file]
    ? await FolderEmbedding.RunAsync(documents, file, Console.Error)
    : await RagOptions.Command(DefaultDataFolder(), RunAsync).Parse(args).InvokeAsync();

// In a checkout its own data folder, which git ignores; elsewhere one in the working folder.
static string DefaultDataFolder()
{
    for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
    {
        if (File.Exists(Path.Combine(folder.FullName, "MiniMilvus.sln")))
        {
            return Path.Combine(folder.FullName, "data", "rag");
        }
    }
    return Path.Combine(Directory.GetCurrentDirectory(), "data", "rag");
}

static async Task<int> RunAsync(RagOptions options, CancellationToken ct)
{
    var plain = options.Plain || Console.IsOutputRedirected || Console.IsInputRedirected;
    if (plain)
    {
        Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
    }
    IScreen screen = plain ? new PlainScreen(Console.Out, Console.In) : new RichScreen(AnsiConsole.Console);
    try
    {
        return await new RagApplication(options, screen).RunAsync(ct);
    }
    catch (OperationCanceledException) when (ct.IsCancellationRequested)
    {
        return 130;
    }
    catch (Exception e) when (RagApplication.IsToldInOneLine(e))
    {
        screen.Error(RagApplication.MessageOf(e));
        return 1;
    }
}
