using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Language;

namespace MiniMilvus.Rag.Tests.Answering;

public sealed class LanguageTests
{
    [Theory]
    [InlineData("Wann kann ich kündigen?", "when can I cancel?")]
    [InlineData("Die Waschmaschine steht im Keller.", "the washing machine stand in cellar.")]
    [InlineData("Wo ist der Kellerschlüssel von Frau Brückner?", "where is the cellar key from woman Brückner?")]
    [InlineData("Wie lange kann ich ein Brettspiel ausleihen?", "how long can I a board game borrow?")]
    [InlineData("When does the war museum in Kind Street open?", "When does the war museum in Kind Street open?")]
    [InlineData("Rehearsal was short.", "Rehearsal was short.")]
    [InlineData("Ist der Rasenmäher in der Laube und die Pacht für die Parzelle bezahlt?",
        "is the lawn mower in the garden house and the lease for the garden plot pay?")]
    [InlineData("Wer überprüft das in Neuseeland?", "who check the in New Zealand?")]
    [InlineData("Wer leitet den Kurs?", "who lead the course?")]
    [InlineData("Drücken Sie den Knopf, und die große Karte wird gedruckt.", "push she the button, and the big card becomes print.")]
    [InlineData("Die Häuser sind bis Freitag abzuschließen.", "the house are to Friday lock up.")]
    [InlineData("Der Schluessel fuer die Kueche", "the key for the kitchen")]
    [InlineData("Preis brutto", "price gross")]
    [InlineData("Under 18", "Under 18")]
    [InlineData("Kind regards", "Kind regards")]
    [InlineData("Hiking boots", "Hiking boots")]
    public void German_reads_as_english_word_by_word_and_english_stays(string text, string expected) =>
        Assert.Equal(expected, GermanGlossary.ToEnglish(text), ignoreCase: true);

    [Theory]
    [InlineData("When can I fetch the sofa?", "You can collect it any evening after six.", "When can I collect the sofa?")]
    [InlineData("What's the fine for overdue books?", "We charge 15p a day for what is late.", "What's the charge for late books?")]
    [InlineData("How do I get rid of old tyres?", "Take tyres to the yard, we accept four.", "How do I take old tyres?")]
    [InlineData("Can I bring my dog?", "No pets, please.", "Can I bring my pet?")]
    [InlineData("Are pets allowed?", "The dog sleeps.", "Are pets allowed?")]
    [InlineData("Where do I fetch it?", "Fetch it here, or we collect it.", "Where do I fetch it?")]
    public void A_question_is_put_into_the_words_of_a_text(string question, string text, string expected) =>
        Assert.Equal(expected, Synonyms.InWordsOf(question, Synonyms.StemsOf(text)), ignoreCase: true);

    [Theory]
    [InlineData("wich company repairs the lfit", "The lift stood still.", "which company repairs the lift")]
    [InlineData("wann krieg ich die kautoin zurück", "Eine Kaution von 130 Euro", "wann krieg ich die Kaution zurück")]
    [InlineData("How often do I descal it?", "Descale it every week.", "How often do I Descale it?")]
    [InlineData("Is there a sauna?", "There is a sauce.", "Is there a sauna?")]
    [InlineData("When are the bins emptied?", "Sweep up the bits.", "When are the bins emptied?")]
    [InlineData("How many loaves fit in?", "The van leaves at six.", "How many loaves fit in?")]
    [InlineData("What if the dog chews it?", "Chess is in the cupboard.", "What if the dog chews it?")]
    [InlineData("When do we wean them?", "Weak lambs stay in.", "When do we wean them?")]
    [InlineData("Wie lange hält sich das Brot?", "Bei guter Sicht.", "Wie lange hält sich das Brot?")]
    [InlineData("wheres the key", "It is on the hook.", "where the key")]
    [InlineData("Where is Zumba?", "Rumba is on Friday.", "Where is Zumba?")]
    [InlineData("What does DW-46O cost?", "DW-460 costs 9 euros.", "What does DW-46O cost?")]
    public void A_typing_error_is_put_right_by_the_words_of_the_texts(string question, string text, string expected) =>
        Assert.Equal(expected, Spelling.Correct(question, [text]));

    [Theory]
    [InlineData("What is a timetick?", "A timetick is the timestamp of a message.", "A timetick signal asks the owner.")]
    [InlineData("what's Woodpecker", "word: Woodpecker; meaning: the log", "setting: Woodpecker:Retries; default: 4")]
    [InlineData("What is the deposit?", "Item: Deposit; Price: 100", "The deposit is refundable.")]
    public void A_definition_begins_with_the_word_that_was_asked_for(string question, string definition, string other)
    {
        Assert.Matches(Definition.For(question)!, definition);
        Assert.DoesNotMatch(Definition.For(question)!, other);
    }

    [Theory]
    [InlineData("What does part RK-4821-C cost?", "part RK-4821-C cost")]
    [InlineData("Wo ist der Schlüssel von Frau Brückner?", "Schlüssel Frau Brückner key woman")]
    [InlineData("And what is it?", "")]
    public void Full_text_search_gets_the_telling_words_as_they_are_written(string question, string words) =>
        Assert.Equal(words, new QuestionWords(question).SearchText);

    [Theory]
    [InlineData("How much is a day ticket?", "Adults pay 5 euros.", "Adults need a ticket.")]
    [InlineData("When do you open?", "We open at 9:30.", "We open the gate.")]
    [InlineData("How long does it take?", "It takes ten minutes.", "It takes some patience.")]
    [InlineData("How long does it take?", "Most of the day.", "Most of the tools.")]
    [InlineData("How long is the pool open?", "Until sunset.", "It is 25 m.")]
    [InlineData("How soon can I come?", "Come tomorrow.", "Come by car.")]
    [InlineData("When do you need the money?", "I want it on the 20th.", "It is on the 3rd floor.")]
    [InlineData("Who decides?", "The managing director decides.", "The price decides.")]
    [InlineData("What is the phone number of the workshop?", "Call 0555 040 700.", "Call the workshop.")]
    [InlineData("What is Gareth's extension?", "Name: Gareth; Phone: 12", "Name: Gareth; Room: 12")]
    [InlineData("How many people fit in?", "There is room for four.", "There is room for friends.")]
    [InlineData("Was kostet ein Badetuch?", "Badetuch: 14,50", "Das Badetuch ist blau.")]
    [InlineData("Who repairs the lamp?", "The lamp is repaired by Tomasz.", "The lamp is broken again.")]
    [InlineData("Where is the key?", "The key hangs behind the door.", "The key is bent.")]
    [InlineData("How heavy is it?", "It weighs 9.2 kg.", "It has 15 bar.")]
    [InlineData("What does the mill cost?", "You get it for 60.", "Take 3 for espresso, 15 to 18 for a filter.")]
    [InlineData("What does the room cost?", "Room: small; Full: 12.50", "Be out of the room by 10.30.")]
    [InlineData("Who found the cat?", "Mrs Holm found it.", "She was found beside the road.")]
    [InlineData("Wie oft wird geübt?", "Every second Thursday.", "Bring boots.")]
    [InlineData("When is the rehearsal?", "On Friday.", "In the hall.")]
    [InlineData("How many more weeks does it last?", "Another three weeks.", "There are three of them.")]
    [InlineData("Wie viel kostet der Pass?", "It costs 30 francs.", "It is at the office.")]
    [InlineData("When does the e-mail newsletter come out?", "On Friday.", "It has recipes.")]
    [InlineData("Can I reach you by e-mail?", "Write to office@mill.example.", "Write to the office.")]
    [InlineData("How often is the bin emptied?", "On Mondays.", "By the town.")]
    [InlineData("How long are you open?", "Saturday: 9:00–13:00", "Saturday: closed")]
    [InlineData("How long are you open?", "We are open 9 am to 1 pm.", "We open at 9 am.")]
    [InlineData("Wie lange habt ihr offen?", "Saturday to 18 o'clock", "Rooms 3 to 12")]
    [InlineData("What colour are the new doors?", "The doors will be light grey.", "The doors will be painted in May.")]
    [InlineData("Welche Farbe hat das Boot?", "Das Boot ist rot.", "Das Boot ist neu.")]
    [InlineData("How many calories does the cake have?", "Cake: 320 kcal", "Cake: 3 eggs")]
    [InlineData("How much electricity does a wash take?", "A load takes 0.9 kWh.", "A load takes 50 litres.")]
    [InlineData("In welchem Jahr wurde die Hütte gebaut?", "Die Hütte ist von 1931.", "Die Hütte ist am Montag offen.")]
    [InlineData("What is the serial number of the saw?", "Saw: SN-4410-B", "The saw has a number on its back.")]
    [InlineData("How much is the car park?", "It is 8 a day.", "It has 8 places.")]
    [InlineData("Who orders the paint?", "Colin: order the paint", "order the paint")]
    [InlineData("Where is the party?", "It is at 4 Mill Lane.", "It is on the 21st of June, at 4.")]
    [InlineData("What's the price with breakfast included?", "It is 80 euros.", "It is in the list.")]
    [InlineData("How much is a jacket?", "T-shirt 18, jacket 62.", "A jacket in 62, please.")]
    [InlineData("How much did they offer?", "Kranich: 14,200", "Kranich: 14")]
    [InlineData("What does the room cost?", "90 quid, so 18 for each of us", "It has 90 chairs.")]
    [InlineData("How far apart do leeks go?", "Plant: leek; Spacing (cm): 15", "Plant: leek; Bed: 15")]
    [InlineData("How heavy is the drill?", "Drill: R2; Weight in kg: 3", "Drill: R2; Shelf: 3")]
    [InlineData("What time does the race start?", "We start at 7.", "The race is on 14 June.")]
    [InlineData("Um wie viel Uhr beginnt das Fest?", "Ab 14 Uhr.", "Am 5. Juli.")]
    [InlineData("When is her birthday?", "It is on 3 May.", "Date: Tue, 3 Sep 2024 21:14")]
    [InlineData("When do we meet?", "[14/03/2025, 20:11:40] Nora: on Friday", "[14/03/2025, 20:11:40] Nora: at the hut")]
    [InlineData("Where is the serial number?", "It is behind the door.", "Serial: 448210")]
    [InlineData("Who keeps the website?", "That is for Luc to do.", "see www.example.org")]
    [InlineData("Who buys the wheel?", "The tyre is flat. Maud will buy one.", "The tyre is flat. It needs mending.")]
    [InlineData("How far ahead do I order?", "We need five days' notice.", "The shop is 2 km away.")]
    [InlineData("How much do I feed the cat?", "Half of one pouch.", "Food is free.")]
    [InlineData("Wie oft wechsle ich den Filter?", "Der Filter wird alle vier Wochen gewechselt.", "Der Filter ist im Deckel.")]
    public void A_question_tells_what_kind_of_value_answers_it(string question, string answer, string other)
    {
        var value = new QuestionWords(question).Value;
        Assert.True(value?.IsIn(GermanGlossary.ToEnglish(answer)));
        Assert.False(value?.IsIn(GermanGlossary.ToEnglish(other)));
    }

    [Theory]
    [InlineData("May I stand when the tram stops?")]
    [InlineData("When the lamp blinks, what do I do?")]
    [InlineData("Why is the road closed?")]
    [InlineData("Can I cancel by e-mail?")]
    [InlineData("Kann ich per E-Mail kündigen?")]
    [InlineData("What is included in the price?")]
    [InlineData("Is breakfast included in the price?")]
    [InlineData("What does the rent cover?")]
    [InlineData("Was ist im Preis inbegriffen?")]
    [InlineData("How do I check my voicemail?")]
    [InlineData("How do I scan to my email?")]
    public void Other_questions_ask_for_no_value(string question) => Assert.Null(new QuestionWords(question).Value);

    [Theory]
    [InlineData("What's on in May?", true)]
    [InlineData("what is on in may?", true)]
    [InlineData("Was ist am 3. Mai los?", true)]
    [InlineData("May I park here?", false)]
    [InlineData("Hello, May I park here?", false)]
    [InlineData("Which door may I use?", false)]
    public void May_tells_something_where_it_is_a_month(string question, bool isMonth) =>
        Assert.Equal(isMonth, new QuestionWords(question).All.Contains("may"));

    [Theory]
    [InlineData("D-07", "d07", 1)]
    [InlineData("D-07", "D-08", 0)]
    [InlineData("7,50", "7.50", 1)]
    [InlineData("8:45", "08:45", 1)]
    [InlineData("3.5.2024", "03.05.2024", 1)]
    [InlineData("3.5.2024", "03.06.2024", 0)]
    [InlineData("8.05", "8.5", 0)]
    [InlineData("battery", "batteries", 0.5)]
    [InlineData("password", "pasword", 0.5)]
    [InlineData("dog", "car", 0)]
    public void Words_are_alike_in_their_forms_and_misspelled_but_codes_are_not(string a, string b, double atLeast)
    {
        var likeness = Words.Likeness(Words.In(a).Single().Text, Words.In(b).Single().Text);
        Assert.True(atLeast == 0 ? likeness == 0 : likeness >= atLeast, $"{likeness}");
    }
}
