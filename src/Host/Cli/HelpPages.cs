using System.CommandLine;

namespace MiniMilvus.Host.Cli;

/// <summary>Adds an example to a command's help, and hides the global options that it does not need. They are still accepted.</summary>
internal static class HelpPages
{
    private const string Server = "--data --listen --grpc-port --http-port --log-level";
    private const string Storage = "--data --coordinator";

    private static readonly Dictionary<string, (string Example, string Globals)> s_pages = new()
    {
        ["minimilvus"] = ("run --data ./minimilvus-data", $"{Server} --roles --coordinator"),
        ["minimilvus run"] = ("--data ./minimilvus-data --memoryBytesMax 4GiB --proxy.readTimeout 30s", $"{Server} --roles --coordinator"),
        ["minimilvus config"] = ("--config production.json", $"{Server} --roles --coordinator"),
        ["minimilvus collections"] = ("--address 127.0.0.1:19530", ""),
        ["minimilvus export"] = ("books --filter 'year>=2000' --to books.parquet --address 127.0.0.1:19530", ""),
        ["minimilvus import"] = ("books books.parquet --address 127.0.0.1:19530", ""),
        ["minimilvus tail"] = ("books --address 127.0.0.1:19530 --from snapshot", ""),
        ["minimilvus inspect"] = ("log --data ./minimilvus-data", ""),
        ["minimilvus inspect log"] = ("--data ./minimilvus-data", Storage),
        ["minimilvus inspect cluster"] = ("--address 127.0.0.1:19530", "--data"),
        ["minimilvus verify"] = ("--data ./minimilvus-data", Storage),
        ["minimilvus doctor"] = ("--data ./minimilvus-data --json", $"{Storage} --listen --http-port"),
        ["minimilvus repair"] = ("log --data ./minimilvus-data", ""),
        ["minimilvus repair log"] = ("--data ./minimilvus-data", Storage),
        ["minimilvus repair segments"] = ("--data ./minimilvus-data", Storage),
        ["minimilvus repair metadata"] = ("--data ./copy --confirm", Storage),
        ["minimilvus repair space"] = ("--data ./minimilvus-data", Storage),
        ["minimilvus backup"] = ("books --data ./minimilvus-data --to ./books-backup", Storage),
        ["minimilvus restore"] = ("--from ./books-backup --address 127.0.0.1:19530 --collection books_2", ""),
        ["minimilvus fork"] = ("books --at now --to books_copy --address 127.0.0.1:19530", ""),
        ["minimilvus move"] = ("--to bucket --config production.json", "--data"),
        ["minimilvus remove-log-store"] = ("STORE_ID --address 127.0.0.1:19530", ""),
        ["minimilvus cluster"] = ("up --data ./cluster-data", ""),
        ["minimilvus cluster up"] = ("--demo --data ./cluster-data", "--data --grpc-port --http-port --log-level"),
        ["minimilvus cluster status"] = ("--data ./cluster-data", "--data"),
        ["minimilvus cluster kill"] = ("querynode-1 --data ./cluster-data", "--data"),
        ["minimilvus cluster pause"] = ("querynode-1 --data ./cluster-data", "--data"),
        ["minimilvus cluster resume"] = ("querynode-1 --data ./cluster-data", "--data"),
        ["minimilvus cluster cut"] = ("all streamingnode-1 --data ./cluster-data", "--data"),
        ["minimilvus cluster repair"] = ("--data ./cluster-data", "--data"),
        ["minimilvus cluster logs"] = ("querynode-1 --data ./cluster-data", "--data"),
        ["minimilvus cluster down"] = ("--data ./cluster-data", "--data"),
    };

    public static void Prepare(string path, Command command, IEnumerable<Option> globals)
    {
        var (example, shown) = s_pages[path];
        command.Description += $"\n\nExample: {path} {example}";
        foreach (var option in globals)
        {
            option.Hidden = !shown.Split(' ').Contains(option.Name);
        }
    }
}
