using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using MiniMilvus.Client;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag;

/// <summary>What the command line asks for.</summary>
internal sealed record RagOptions
{
    public const string DefaultCollection = "rag_passages";
    private const int DefaultEmbeddingsBatch = 64;

    /// <summary>The repository in which this program was built, or null if it is installed.</summary>
    public static string? Checkout { get; } = Evaluation.EvaluationCollection.Ancestors(AppContext.BaseDirectory)
        .FirstOrDefault(folder => File.Exists(Path.Combine(folder, "MiniMilvus.sln")));

    public string? Ask { get; init; }
    public bool Mcp { get; init; }
    public bool Evaluate { get; init; }
    public bool Calibrate { get; init; }
    public string? EvaluationFolder { get; init; }
    public IReadOnlyList<string> Documents { get; init; } = [];
    public IReadOnlyList<string> Remove { get; init; } = [];
    public required string DataFolder { get; init; }
    public string? Address { get; init; }
    public int ServerPort { get; init; } = MilvusClient.DefaultPort;
    public int? PagePort { get; init; } = PageServer.DefaultPort;
    public string Collection { get; init; } = DefaultCollection;
    public bool Refit { get; init; }
    public int Passages { get; init; } = 50;
    public double? Threshold { get; init; }
    public Uri? EmbeddingsUrl { get; init; }
    public string EmbeddingsModel { get; init; } = "text-embedding-3-small";
    public int EmbeddingsBatch { get; init; } = DefaultEmbeddingsBatch;
    public string QueryPrefix { get; init; } = "";
    public string PassagePrefix { get; init; } = "";
    public Uri? ChatUrl { get; init; }
    public string ChatModel { get; init; } = "gpt-4o-mini";
    public int ChatLength { get; init; } = WriterLimits.Default.Chars;
    public int ChatTimeoutSeconds { get; init; } = (int)WriterLimits.Default.Silence.TotalSeconds;
    public int ChatContext { get; init; } = WriterLimits.Default.ContextTokens;
    public bool AllowOtherAccounts { get; init; }
    public bool Plain { get; init; }
    public string WorkingFolder { get; init; } = Environment.CurrentDirectory;
    internal WriterLimits ChatLimits => new(ChatLength, TimeSpan.FromSeconds(ChatTimeoutSeconds), ChatContext);
    internal (double?, int, Uri?, string, WriterLimits) Answering => (Threshold, Passages, ChatUrl, ChatModel, ChatLimits);
    internal (Uri?, string, string, string) Embedding => (EmbeddingsUrl, EmbeddingsModel, QueryPrefix, PassagePrefix);

    /// <summary>An earlier owner of the store has already applied these options.</summary>
    public bool IsFailover { get; init; }

    internal bool IsEvaluation => Evaluate || Calibrate || EvaluationFolder is not null;

    /// <summary>The absolute paths of <see cref="Documents"/>.</summary>
    internal string[] Folders => [.. Documents.Select(PathOf).Distinct()];

    /// <summary>The folders of an assistant, which stay stored and watched while it is connected.</summary>
    internal string[] Pinned => Mcp ? Folders : [];

    public string PathOf(string folder) => UserPath.Resolve(folder, WorkingFolder);

    public RagOptions ForFailover() => this with { Remove = [], Refit = false, IsFailover = true };

    public static RootCommand Command(string defaultDataFolder, Func<RagOptions, CancellationToken, Task<int>> run)
    {
        var ask = new Option<string?>("--ask") { Description = "Answer one question and exit." };
        var mcp = new Option<bool>("--mcp") { Description = "Serve MCP (search, list, read and status) on standard input and output." };
        var documents = new Option<string[]>("--documents")
        {
            Description = "A folder or file to search: PDF, Word, Excel, PowerPoint, EPUB, Markdown, text, HTML, CSV, TSV, email, "
                + "source code. May be repeated; --mcp and --ask search only these. Default: the saved selection.",
        };
        var remove = new Option<string[]>("--remove")
        {
            Description = "Remove a folder's passages from the database; its files are not deleted. May be repeated.",
        };
        var eval = new Option<bool>("--eval")
        {
            Description = "Print the answer accuracy on the repository's evaluation collections. Run it in a checkout.",
        };
        var calibrate = new Option<bool>("--calibrate")
        {
            Description = "Fit and print the weights, on a checkout's calibration collections and half of the articles of --eval-folder.",
        };
        var evalFolder = new Option<string?>("--eval-folder")
        {
            Description = "Evaluate on this folder instead of a checkout's collections. It, or each of its subfolders, has docs/ and "
                + "questions.tsv with the columns question, kind (answer, near or off), answer and article. "
                + "A BEIR set (corpus.jsonl, queries.jsonl, qrels/test.tsv) is scored by nDCG@10.",
        };
        var data = new Option<string>("--data")
        {
            Description = "Folder for uploaded files and the local server's data.", DefaultValueFactory = _ => defaultDataFolder,
        };
        var address = new Option<string?>("--address")
        {
            Description = "HOST:PORT of a running server, or https://HOST:PORT; a login is taken from MILVUS_TOKEN. "
                + "Default: 127.0.0.1:19530, where a server is started if none is listening.",
        };
        var serverPort = new Option<int>("--server-port")
        {
            Description = "Port of the local server, which is started if none is listening. With 0, or if another --data folder uses "
                + "the port, a free one is chosen.",
            DefaultValueFactory = _ => MilvusClient.DefaultPort,
        };
        var port = new Option<int>("--port")
        {
            Description = "Port of the web page on 127.0.0.1; if it is in use, a free port is chosen.",
            DefaultValueFactory = _ => PageServer.DefaultPort,
        };
        var noPage = new Option<bool>("--no-page") { Description = "Chat in the terminal only, without the web page." };
        var allowOthers = new Option<bool>("--allow-other-accounts")
        {
            Description = "Let every account on this computer use the page, MCP over HTTP and the local server.",
        };
        var collection = new Option<string>("--collection")
        {
            Description = "Alias under which the passages are kept.",
            DefaultValueFactory = _ => DefaultCollection,
        };
        var refit = new Option<bool>("--refit") { Description = "Embed everything again, and discard the vectors kept for other models." };
        var passages = new Option<int>("--passages")
        {
            Description = "The sentences of this many hits of the hybrid search, and of two fifths more, are reranked.",
            DefaultValueFactory = _ => 50,
        };
        var threshold = new Option<double?>("--threshold")
        {
            Description = "Confidence (0 to 1, default 0.5) below which the best match is marked as unsure, or, if it is unrelated, "
                + "replaced by \"I don't know\". 0 always answers.",
            CustomParser = ParseThreshold,
        };
        var embeddingsUrl = new Option<Uri?>("--embeddings-url")
        {
            Description = "Base address of an OpenAI-compatible endpoint (…/v1) or of Ollama, for embeddings.",
            CustomParser = ParseAddress,
        };
        var embeddingsModel = new Option<string>("--embeddings-model")
        {
            Description = "Its model.",
            DefaultValueFactory = _ => "text-embedding-3-small",
        };
        var embeddingsBatch = new Option<int>("--embeddings-batch")
        {
            Description = "Texts per request to that endpoint; some servers accept only 10 or 32.",
            DefaultValueFactory = _ => DefaultEmbeddingsBatch, CustomParser = ParseCount,
        };
        var queryPrefix = new Option<string>("--query-prefix")
        {
            Description = "Text that this model expects before a question, such as \"query: \".", DefaultValueFactory = _ => "",
        };
        var passagePrefix = new Option<string>("--passage-prefix")
        {
            Description = "The same before a passage. Changing it embeds everything again.", DefaultValueFactory = _ => "",
        };
        var chatUrl = new Option<Uri?>("--chat-url")
        {
            Description = "Base address of an OpenAI-compatible endpoint (…/v1) or of Ollama, whose model writes the answers. "
                + "Keys come from RAG_API_KEY.",
            CustomParser = ParseAddress,
        };
        var chatModel = new Option<string>("--chat-model") { Description = "Its model.", DefaultValueFactory = _ => "gpt-4o-mini" };
        var chatLength = new Option<int>("--chat-length")
        {
            Description = "Characters after which a written answer is cut off.",
            DefaultValueFactory = _ => WriterLimits.Default.Chars, CustomParser = ParseCount,
        };
        var chatTimeout = new Option<int>("--chat-timeout")
        {
            Description = "Seconds for which the language model may send nothing.",
            DefaultValueFactory = _ => (int)WriterLimits.Default.Silence.TotalSeconds, CustomParser = ParseCount,
        };
        var chatContext = new Option<int>("--chat-context")
        {
            Description = "Tokens in the language model's context, at least 2048. The prompt takes up to three quarters.",
            DefaultValueFactory = _ => WriterLimits.Default.ContextTokens, CustomParser = result => ParseCount(result, least: 2_048),
        };
        var plain = new Option<bool>("--plain") { Description = "Plain text without colors, as when output is piped." };
        var root = new RootCommand("Ask your documents questions: retrieval-augmented generation on MiniMilvus, offline.");
        foreach (var option in new Option[]
        {
            ask, mcp, documents, remove, eval, evalFolder, calibrate, data, address, serverPort, port, noPage, collection, refit, passages,
            threshold, embeddingsUrl, embeddingsModel, embeddingsBatch, queryPrefix, passagePrefix, chatUrl, chatModel, chatLength,
            chatTimeout, chatContext, plain, allowOthers,
        })
        {
            root.Options.Add(option);
        }
        root.Validators.Add(result =>
        {
            if (result.GetResult(embeddingsUrl) is null && $"{result.GetValue(queryPrefix)}{result.GetValue(passagePrefix)}".Length > 0)
            {
                result.AddError("--query-prefix and --passage-prefix need --embeddings-url; the built-in model takes no prefix.");
            }
        });
        root.SetAction((parsed, ct) => run(
            new RagOptions
            {
                Ask = parsed.GetValue(ask),
                Mcp = parsed.GetValue(mcp),
                Evaluate = parsed.GetValue(eval),
                Calibrate = parsed.GetValue(calibrate),
                EvaluationFolder = parsed.GetValue(evalFolder) is { } set ? UserPath.ExpandHome(set) : null,
                Documents = parsed.GetValue(documents) ?? [],
                Remove = parsed.GetValue(remove) ?? [],
                DataFolder = DataFolderOf(parsed.GetValue(data)!),
                Address = parsed.GetValue(address),
                ServerPort = parsed.GetValue(serverPort),
                PagePort = parsed.GetValue(noPage) ? null : parsed.GetValue(port),
                Collection = parsed.GetValue(collection)!,
                Refit = parsed.GetValue(refit),
                Passages = Math.Clamp(parsed.GetValue(passages), 1, 200),
                Threshold = parsed.GetValue(threshold),
                EmbeddingsUrl = parsed.GetValue(embeddingsUrl),
                EmbeddingsModel = parsed.GetValue(embeddingsModel)!,
                EmbeddingsBatch = parsed.GetValue(embeddingsBatch),
                QueryPrefix = parsed.GetValue(queryPrefix)!,
                PassagePrefix = parsed.GetValue(passagePrefix)!,
                ChatLength = parsed.GetValue(chatLength),
                ChatTimeoutSeconds = parsed.GetValue(chatTimeout),
                ChatContext = parsed.GetValue(chatContext),
                ChatUrl = parsed.GetValue(chatUrl),
                ChatModel = parsed.GetValue(chatModel)!,
                AllowOtherAccounts = parsed.GetValue(allowOthers),
                Plain = parsed.GetValue(plain),
            },
            ct));
        return root;
    }

    /// <summary>Earlier releases created a folder named "~". A store in such a folder stays in use.</summary>
    private static string DataFolderOf(string path) => Directory.Exists(Path.Combine(path, "server")) ? path : UserPath.ExpandHome(path);

    private static double? ParseThreshold(ArgumentResult result)
    {
        var text = result.Tokens[0].Value;
        if (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var value) && value is >= 0 and <= 1)
        {
            return value;
        }
        result.AddError($"--threshold must be a number from 0 to 1, like 0.4; found \"{text}\".");
        return null;
    }

    private static int ParseCount(ArgumentResult result) => ParseCount(result, least: 1);

    private static int ParseCount(ArgumentResult result, int least)
    {
        var text = result.Tokens[0].Value;
        if (!int.TryParse(text, CultureInfo.InvariantCulture, out var size) || size < least || size > 1_000_000)
        {
            result.AddError($"{result.Argument.Name} must be a whole number from {least} to 1000000; found \"{text}\".");
        }
        return size;
    }

    private static Uri? ParseAddress(ArgumentResult result)
    {
        var text = result.Tokens[0].Value;
        if (Uri.TryCreate(text, UriKind.Absolute, out var address) && address.Scheme is "http" or "https")
        {
            return address;
        }
        result.AddError($"{result.Argument.Name} must be an address like http://127.0.0.1:11434/v1; found \"{text}\".");
        return null;
    }
}
