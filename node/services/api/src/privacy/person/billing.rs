//! A billing address in the parts that a structured invoice has.

use onsale_core::stored::Stored;

/// All of it is empty if the address was given as one text.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Billing {
    pub company: String,
    pub street: String,
    pub postcode: String,
    pub city: String,
    /// An ISO 3166-1 code.
    pub country: String,
    /// The buyer's own reference, such as the number of a purchase order.
    pub reference: String,
}

impl Billing {
    /// Returns each text's name and value, in their stored order.
    pub(super) fn fields(&self) -> [(&'static str, &String); 6] {
        let Billing { company, street, postcode, city, country, reference } = self;
        [
            ("billing.company", company),
            ("billing.street", street),
            ("billing.postcode", postcode),
            ("billing.city", city),
            ("billing.country", country),
            ("billing.reference", reference),
        ]
    }

    pub fn is_empty(&self) -> bool {
        *self == Billing::default()
    }

    /// Returns the lines below the name.
    pub fn address_lines(&self) -> Vec<String> {
        let place = format!("{} {}", self.postcode, self.city);
        let lines = [self.street.as_str(), place.trim(), self.country.as_str()];
        lines.into_iter().filter(|it| !it.is_empty()).map(String::from).collect()
    }

    /// Returns the company and its address on one line, as `Person::invoice_to` has them.
    pub fn on_one_line(&self) -> String {
        let company = Some(self.company.clone()).filter(|it| !it.is_empty());
        Vec::from_iter(company.into_iter().chain(self.address_lines())).join(", ")
    }

    pub(super) fn map(&self, change: impl Fn(&str) -> String) -> Billing {
        Billing::from_texts(self.fields().map(|(_, text)| change(text)))
    }

    /// Reads the texts that follow a person's others. Earlier releases wrote none, and ignore them.
    pub(super) fn take(bytes: &mut &[u8]) -> Billing {
        Billing::from_texts([(); 6].map(|()| String::take(bytes).unwrap_or_default()))
    }

    fn from_texts([company, street, postcode, city, country, reference]: [String; 6]) -> Billing {
        Billing { company, street, postcode, city, country, reference }
    }
}
