using System.CommandLine;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Cli;

/// <content>The way out for a log store that is lost.</content>
internal static partial class CommandLine
{
    private static Command RemoveLogStore(Func<ParseResult, Settings> load)
    {
        var id = new Argument<string>("id") { Description = "The log store's ID, as shown by `inspect log` and `doctor`" };
        var address = CoordinatorAddress();
        var remove = new Command(
            "remove-log-store",
            "Remove a permanently lost log store from the metadata of a running deployment. Exit codes: 0 success; "
            + "1 the store is up or log segments still need it; 2 invalid arguments or no such store; 3 coordinator unreachable")
        {
            id, address,
        };
        remove.TreatUnmatchedTokensAsErrors = false;
        remove.SetAction((parsed, ct) => GuardAsync(() => RemoveLogStoreVerb.RunAsync(
            Commands.Of(WithCoordinator(load(parsed).Options, parsed.GetValue(address)), Console.Out), parsed.GetValue(id)!, ct),
            Unreachable));
        return remove;
    }
}
